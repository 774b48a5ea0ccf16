# build.ts adds the pages and the navigation.
site_name: Swarm
# Pages then also open from the disk, without a server.
use_directory_urls: false
theme:
  name: material
  # The site loads nothing from other hosts.
  font: false
  features: [navigation.footer, navigation.tabs, search.highlight]
  palette:
    - { media: '(prefers-color-scheme: light)', scheme: default, primary: black }
    - { media: '(prefers-color-scheme: dark)', scheme: slate, primary: black }
markdown_extensions:
  - pymdownx.highlight
  - pymdownx.superfences
  # Nested lists and anchors as on GitHub.
  - mdx_truly_sane_lists
  - toc:
      permalink: true
      slugify: !!python/object/apply:pymdownx.slugs.slugify { kwds: { case: lower } }
validation:
  omitted_files: ignore
  anchors: warn
  unrecognized_links: warn
exclude_docs: '!.*'
