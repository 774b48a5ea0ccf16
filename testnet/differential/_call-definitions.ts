/** The Python that generated projects are made of. `_call-project.ts` puts it together. */

/** Classes and helpers. They stand in the script, in a module of the project, or in one outside of it. */
export const DEFINITIONS = `
import abc, collections, dataclasses, enum, functools, sys, typing

FACTOR = 2
SEEN = []
MISSING = object()

@dataclasses.dataclass(order=True)
class Options:
    rate: typing.Any = 0.1
    tags: list = dataclasses.field(default_factory=list, metadata={"unit": "m"})
    count: typing.ClassVar[int] = 3
    scale: dataclasses.InitVar[int] = 1
    if sys.version_info >= (3, 10):
        _: dataclasses.KW_ONLY
    seed: int = 1
    def __post_init__(self, scale):
        self.seed *= scale

@dataclasses.dataclass(order=True)
class MoreOptions(Options):
    depth: int = 4

@dataclasses.dataclass(frozen=True, **({"slots": True} if sys.version_info >= (3, 10) else {}))
class Frozen:
    left: typing.Any
    right: int = 2

class Pair(typing.NamedTuple):
    left: typing.Any
    right: int = 2
    def swapped(self):
        return Pair(self.right, self.left)

Plain = collections.namedtuple("Plain", "a b", defaults=[9])

class Slotted:
    __slots__ = ("a", "__b")
    def __init__(self, a):
        self.a, self.__b = a, 5
    def both(self):
        return self.a, self.__b

class Color(enum.Enum):
    RED = 1
    GREEN = 2
    CRIMSON = 1

class Mode(enum.Flag):
    READ = 1
    WRITE = 2

class Planet(enum.Enum):
    EARTH = (6, 2)
    def __init__(self, mass, radius):
        self.density = mass / radius

class Shape(abc.ABC):
    sides = 0
    notes = {}
    class Style:
        width = 1
    @abc.abstractmethod
    def area(self): ...
    @classmethod
    def describe(cls):
        return cls.__name__, cls.sides, cls.notes, cls.Style.width, cls.Style.__qualname__
    @staticmethod
    def unit(times=1):
        return FACTOR * times

class Square(Shape):
    def __init__(self, side):
        self.side = side
    def area(self):
        return self.side, FACTOR
    @functools.cached_property
    def cached(self):
        return [self.side]
    @property
    def twice(self):
        return [self.side] * 2

class Table(dict):
    def __missing__(self, key):
        return FACTOR

class Refused(ValueError):
    def __init__(self, code, text):
        super().__init__(f"{code}: {text}")
        self.code = code

class Gone(OSError):
    def __init__(self, name):
        super().__init__(2, f"{name} is gone", name)

@functools.cache
def fibonacci(n):
    return n if n < 2 else fibonacci(n - 1) + fibonacci(n - 2)

@functools.lru_cache(maxsize=2, typed=True)
def kind_of(value):
    return type(value).__name__

@functools.singledispatch
def render(value):
    return "other"

@render.register(int)
def _(value):
    return "int", FACTOR

def logged(function):
    @functools.wraps(function)
    def wrapper(*args, **kwargs):
        SEEN.append(function.__name__)
        return function(*args, **kwargs)
    return wrapper

@logged
def scaled(value):
    return value, FACTOR

def set_factor(value):
    global FACTOR
    FACTOR = value

def factor_after(value):
    set_factor(value)
    return (lambda: FACTOR)()

def is_given(value=MISSING):
    return value is not MISSING

def counter():
    count = 0
    def step():
        nonlocal count
        count += 1
        return count
    return step, lambda: count

tick, ticks = counter()

class Counting(type):
    made = []
    def __init__(cls, name, *more):
        Counting.made.append(name)

class Plugin(metaclass=Counting):
    known = []
    def __init_subclass__(cls):
        Plugin.known.append(cls.__name__)

class Reader(Plugin):
    pass

def caught(work):
    try:
        work()
    except Exception as error:
        return error

def fail(error):
    raise error
`

export const CONFIG = `import argparse, collections, threading

RATE = 0.1
NAME = "first"
DOOMED = 1
SETTINGS = {"depth": 1, "inner": {"size": 2}}
STEPS = [1, 2]
TAGS = {"a"}
TABLE = dict(zip("ab", (1, 2)))
COUNTS = collections.defaultdict(list)
ARGS = argparse.Namespace(epochs=1)
LOCK = threading.Lock()

class Defaults:
    batch = 8
    layers = [1]
    def size(self):
        return self.batch

class Meter:
    def __init__(self):
        self.lock = threading.Lock()
        self.total = 0

METER = Meter()

def rate(times=1, *, plus=0):
    return RATE, times, plus

def helper():
    return "original"

def through_helper():
    return helper()
`

/** Reads `config` while it is imported, and holds some of its objects. */
export const MODEL = `import config
from config import SETTINGS, STEPS

FIRST_RATE = [config.RATE]

def depth(settings=SETTINGS, name=config.NAME):
    return settings, name, STEPS, FIRST_RATE, settings is config.SETTINGS
`

/** Turns a value into text with all its types and state. Only the program that makes the calls uses it. */
export const SHOW = `import collections, enum, fractions, pathlib, uuid

def show(value):
    kind = type(value).__qualname__
    if isinstance(value, (enum.Enum, fractions.Fraction, pathlib.PurePath, uuid.UUID)):
        return repr(value)
    if isinstance(value, BaseException):
        fields = [getattr(value, name, None) for name in ("errno", "filename", "value", "reason", "lineno")]
        # That of a KeyError is the repr of its key, which may have an address.
        text = "" if isinstance(value, KeyError) else value
        return f"{kind}({text}, {show(value.args)}, {show(vars(value))}, {show(fields)})"
    if kind == "MaskedArray":
        return f"{kind}({show(value.data)}, {value.mask!r}, {value.fill_value!r}, {value.hardmask})"
    if kind == "ndarray":
        return f"{kind}({value.dtype.newbyteorder('=')}, {value.shape}, {value.tolist()})"
    if isinstance(value, dict):
        return f"{kind}({', '.join(f'{show(key)}: {show(each)}' for key, each in value.items())})"
    if isinstance(value, (set, frozenset)):
        return f"{kind}({sorted(map(show, value))})"
    if isinstance(value, (list, tuple, collections.deque)):
        return f"{kind}({', '.join(map(show, value))})"
    if kind == "Slotted":
        return f"{kind}{show(value.both())}"
    if kind == "Frozen":
        return f"{kind}{show((value.left, value.right))}"
    if hasattr(value, "__dict__") and not isinstance(value, type) and kind != "MaskedConstant":
        return f"{kind}{show(dict(sorted(vars(value).items())))}"
    return f"{kind} {value!r}"
`

/** In the templates below, `§` is any value, `#` a small number, and `@` stands before the names of `DEFINITIONS`. */
export const SCALARS = [
  ...['None', 'True', '#', '-#', '2**70 + #', '#.5', '-0.0', 'float("nan")', '#j', '""', '"ü\\n\\0😀#"', '"\\udc80"'],
  ...['b"\\xff#"', 'bytearray(b"#")', 'range(#)', 'slice(#)', '...', 'frozenset({#, "a"})', '{#, (1, 2)}'],
  ...['decimal.Decimal("#.10")', 'fractions.Fraction(#, 7)', 'datetime.timedelta(#)', 'uuid.UUID(int=#)'],
  ...['datetime.datetime(2020, 1, 1, #, tzinfo=datetime.timezone.utc)', 'pathlib.Path("a/#")', 'array.array("d", [#])'],
  'pathlib.PurePosixPath("/a/#")'
]

export const CONTAINERS = [
  ...['[§, §]', '(§,)', '{"k": §, #: §}', 'collections.OrderedDict(b=§, a=§)', 'collections.deque([§], maxlen=3)'],
  ...['collections.defaultdict(list, a=§)', 'collections.Counter("aab")', 'types.SimpleNamespace(a=§)']
]

export const INSTANCES = [
  ...['@Options(§, seed=#)', '@Options(scale=#)', '@MoreOptions(§, depth=#)', '@Frozen(§)', '@Pair(§)', '@Plain(§)'],
  ...['@Slotted(§)', '@Color.CRIMSON', '@Mode.READ | @Mode.WRITE', '@Planet.EARTH', '@Square(§)', '@Table(a=§)'],
  ...['@Refused(#, "no")', '@Gone("file")']
]

export const ARRAYS = [
  ...['np.arange(#, dtype="i2")', 'np.ones((2, #))[:, ::2].T', 'np.float32(#)', 'np.array([(#, 2.0)], "i4,f8")'],
  ...['np.ma.array([1, #, 3], mask=[0, 1, 0], fill_value=#)', 'np.ma.array([#.0], mask=[1], hard_mask=True)'],
  ...['np.ma.array([#, 2])', 'np.ma.masked', 'np.array(["2020-01-01"], "M8[D]")']
]

export const EXCEPTIONS = [
  ...['@Refused(#, "no")', '@Gone("file")', 'KeyError(§)', 'FileNotFoundError(2, "gone", "a.txt")', 'TimeoutError()'],
  ...[
    '@caught(lambda: b"\\xff".decode())',
    '@caught(lambda: json.loads("{"))',
    '@caught(lambda: compile("(", "f", "eval"))'
  ],
  ...['subprocess.CalledProcessError(#, "cmd")', 'ImportError("no", name="m")', 'StopIteration(#)']
]

/** Changes of `config`, before or between calls. */
export const CHANGES = [
  ...['config.RATE = §', 'config.NAME = "name #"', 'config.ADDED = §', 'setattr(config, "RA" + "TE", §)'],
  ...['vars(config).pop("DOOMED", None)', 'config.SETTINGS["depth"] = §', 'config.SETTINGS["inner"]["size"] = §'],
  ...['config.STEPS.append(§)', 'config.STEPS.clear()', 'config.TAGS.add(#)', 'config.Defaults.batch = §'],
  ...['config.Defaults.layers.append(§)', 'config.Defaults.added = #', 'config.helper = lambda: §']
]

/** Changes that the source of `config` does not reveal, so that Swarm must have been imported before them. */
export const LATER_CHANGES = [
  ...['config.TABLE["a"] = §', 'config.TABLE = {"new": §}', 'config.COUNTS[#].append(§)', 'config.ARGS.epochs = §'],
  ...['config.METER.total += #', 'config.rate.__defaults__ = (§,)', 'config.rate.__kwdefaults__["plus"] = §'],
  ...['config.Defaults.size = lambda self: §', 'config.STEPS = [§]', 'config.helper = @logged(config.helper)'],
  ...['@set_factor(§)', '@Shape.sides = §', '@Square.sides = #', '@Shape.notes[#] = §', '@Shape.Style.width = §'],
  ...['@Options.count = #', '@Options.rate = §', '@tick()', '@scaled(#)', '@fibonacci(#)', 'GLOBAL = §'],
  ...['@Shape.unit = staticmethod(lambda: #)', '@render.register(str, lambda value: #)']
]

/** What a function may look at. */
export const PROBES = [
  ...['config.RATE', 'config.rate()', 'getattr(config, "ADDED", None)', 'hasattr(config, "DOOMED")', 'config.SETTINGS'],
  ...['config.STEPS', 'config.TAGS', 'config.TABLE', 'config.COUNTS', 'config.ARGS', 'config.METER.total', 'GLOBAL'],
  ...['config.Defaults().size()', 'config.Defaults.layers', 'getattr(config.Defaults, "added", 0)', 'config.NAME'],
  ...[
    'config.through_helper()',
    '__import__("lazy").read()',
    'model.depth()',
    '__import__("config").RATE',
    'SETTINGS is config.SETTINGS'
  ],
  ...['@fibonacci(20)', '(@kind_of(1), @kind_of(1.0), @kind_of.cache_parameters())', '(@render(#), @render(""))'],
  ...[
    '(@scaled(§), list(@SEEN))',
    '@factor_after(§)',
    '(@tick(), @ticks())',
    '(@Reader.known, @Counting.made)',
    'globals().get("GLOBAL")',
    '(@is_given(), @is_given(@MISSING))'
  ],
  ...['@Square.describe()', '@Square.unit()', '@Square(§).area()', '@Square(§).cached', '@Square(#).twice'],
  ...['@Table()["x"]', '@Slotted(§).both()', '@Pair(§).swapped()', '@Plain(#)._asdict()', '@Planet.EARTH.density'],
  ...['list(@Color.__members__)', '@Color(1)', '(@Options.count, @Options.rate)', '@Options(#) < @Options(#)'],
  ...['repr(@MoreOptions(#, [], 2))', 'dataclasses.asdict(@Options(#))', 'dataclasses.replace(@Frozen(§), right=#)'],
  ...['[(f.name, dict(f.metadata)) for f in dataclasses.fields(@MoreOptions)]', 'hash(@Frozen(#)) == hash(@Frozen(#))'],
  ...['type(@caught(lambda: @Options(1, [], 1, 1)))', 'type(@caught(@Shape))', 'functools.partial(@scaled, §)()'],
  'type(@caught(lambda: setattr(@Slotted(1), "c", 1)))'
]
