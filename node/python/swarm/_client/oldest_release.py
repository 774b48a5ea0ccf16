"""The oldest node that this package works with. Made from package.json by `npm run gen`."""

OLDEST_RELEASE: str = "0.9.0"
