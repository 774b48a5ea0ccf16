/*eslint-disable block-scoped-var, id-length, no-control-regex, no-magic-numbers, no-mixed-operators, no-prototype-builtins, no-redeclare, no-shadow, no-var, sort-vars, default-case, jsdoc/require-param*/
import $protobuf from "protobufjs/minimal.js";

const $Reader = $protobuf.Reader, $Writer = $protobuf.Writer, $util = $protobuf.util;
const $Object = $util.global.Object, $undefined = $util.global.undefined, $Error = $util.global.Error, $RangeError = $util.global.RangeError, $TypeError = $util.global.TypeError, $String = $util.global.String, $Array = $util.global.Array, $Number = $util.global.Number, $parseInt = $util.global.parseInt, $BigInt = $util.global.BigInt, $Boolean = $util.global.Boolean, $isFinite = $util.global.isFinite;

const $root = $protobuf.roots["swarm"] || ($protobuf.roots["swarm"] = {});

export const swarm = $root.swarm = (() => {

const swarm = {};

swarm.Envelope = (function() {

const Envelope = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

Envelope.prototype.payload = $util.newBuffer([]);
Envelope.prototype.signature = $util.newBuffer([]);

Envelope.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.payload != null && $Object.hasOwnProperty.call(message, "payload") && message.payload.length)
writer.uint32(10).bytes(message.payload);
if (message.signature != null && $Object.hasOwnProperty.call(message, "signature") && message.signature.length)
writer.uint32(18).bytes(message.signature);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

Envelope.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.Envelope();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.bytes()).length)
message.payload = value;
else
delete message.payload;
continue;
}
case 2: {
if (wireType !== 2)
break;
if ((value = reader.bytes()).length)
message.signature = value;
else
delete message.signature;
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

Envelope.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
if (options.bytes === $String)
object.payload = "";
else {
object.payload = [];
if (options.bytes !== $Array)
object.payload = $util.newBuffer(object.payload);
}
if (options.bytes === $String)
object.signature = "";
else {
object.signature = [];
if (options.bytes !== $Array)
object.signature = $util.newBuffer(object.signature);
}
}
if (message.payload != null && $Object.hasOwnProperty.call(message, "payload"))
object.payload = options.bytes === $String ? $util.base64.encode(message.payload, 0, message.payload.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.payload) : message.payload;
if (message.signature != null && $Object.hasOwnProperty.call(message, "signature"))
object.signature = options.bytes === $String ? $util.base64.encode(message.signature, 0, message.signature.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.signature) : message.signature;
return object;
};

Envelope.prototype.toJSON = function() {
return Envelope.toObject(this, $protobuf.util.toJSONOptions);
};

return Envelope;
})();

swarm.Payload = (function() {

const Payload = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

Payload.prototype.version = 0;
Payload.prototype.network = "";
Payload.prototype.type = 0;
Payload.prototype.from = "";
Payload.prototype.issuedAt = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
Payload.prototype.expiresAt = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
Payload.prototype.body = $util.newBuffer([]);

Payload.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.version != null && $Object.hasOwnProperty.call(message, "version") && message.version !== 0)
writer.uint32(8).uint32(message.version);
if (message.network != null && $Object.hasOwnProperty.call(message, "network") && message.network !== "")
writer.uint32(18).string(message.network);
if (message.type != null && $Object.hasOwnProperty.call(message, "type") && message.type !== 0)
writer.uint32(24).uint32(message.type);
if (message.from != null && $Object.hasOwnProperty.call(message, "from") && message.from !== "")
writer.uint32(34).string(message.from);
if (message.issuedAt != null && $Object.hasOwnProperty.call(message, "issuedAt") && (typeof message.issuedAt === "object" ? message.issuedAt.low || message.issuedAt.high : message.issuedAt !== 0))
writer.uint32(40).uint64(message.issuedAt);
if (message.expiresAt != null && $Object.hasOwnProperty.call(message, "expiresAt") && (typeof message.expiresAt === "object" ? message.expiresAt.low || message.expiresAt.high : message.expiresAt !== 0))
writer.uint32(48).uint64(message.expiresAt);
if (message.body != null && $Object.hasOwnProperty.call(message, "body") && message.body.length)
writer.uint32(58).bytes(message.body);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

Payload.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.Payload();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.version = value;
else
delete message.version;
continue;
}
case 2: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.network = value;
else
delete message.network;
continue;
}
case 3: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.type = value;
else
delete message.type;
continue;
}
case 4: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.from = value;
else
delete message.from;
continue;
}
case 5: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.issuedAt = value;
else
delete message.issuedAt;
continue;
}
case 6: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.expiresAt = value;
else
delete message.expiresAt;
continue;
}
case 7: {
if (wireType !== 2)
break;
if ((value = reader.bytes()).length)
message.body = value;
else
delete message.body;
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

Payload.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
object.version = 0;
object.network = "";
object.type = 0;
object.from = "";
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.issuedAt = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.issuedAt = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.expiresAt = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.expiresAt = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
if (options.bytes === $String)
object.body = "";
else {
object.body = [];
if (options.bytes !== $Array)
object.body = $util.newBuffer(object.body);
}
}
if (message.version != null && $Object.hasOwnProperty.call(message, "version"))
object.version = message.version;
if (message.network != null && $Object.hasOwnProperty.call(message, "network"))
object.network = message.network;
if (message.type != null && $Object.hasOwnProperty.call(message, "type"))
object.type = message.type;
if (message.from != null && $Object.hasOwnProperty.call(message, "from"))
object.from = message.from;
if (message.issuedAt != null && $Object.hasOwnProperty.call(message, "issuedAt"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.issuedAt = typeof message.issuedAt === "number" ? $BigInt(message.issuedAt) : $util.Long.fromBits(message.issuedAt.low >>> 0, message.issuedAt.high >>> 0, true).toBigInt();
else if (typeof message.issuedAt === "number")
object.issuedAt = options.longs === $String ? $String(message.issuedAt) : message.issuedAt;
else
object.issuedAt = options.longs === $String ? $util.Long.prototype.toString.call(message.issuedAt) : options.longs === $Number ? new $util.LongBits(message.issuedAt.low >>> 0, message.issuedAt.high >>> 0).toNumber(true) : message.issuedAt;
if (message.expiresAt != null && $Object.hasOwnProperty.call(message, "expiresAt"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.expiresAt = typeof message.expiresAt === "number" ? $BigInt(message.expiresAt) : $util.Long.fromBits(message.expiresAt.low >>> 0, message.expiresAt.high >>> 0, true).toBigInt();
else if (typeof message.expiresAt === "number")
object.expiresAt = options.longs === $String ? $String(message.expiresAt) : message.expiresAt;
else
object.expiresAt = options.longs === $String ? $util.Long.prototype.toString.call(message.expiresAt) : options.longs === $Number ? new $util.LongBits(message.expiresAt.low >>> 0, message.expiresAt.high >>> 0).toNumber(true) : message.expiresAt;
if (message.body != null && $Object.hasOwnProperty.call(message, "body"))
object.body = options.bytes === $String ? $util.base64.encode(message.body, 0, message.body.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.body) : message.body;
return object;
};

Payload.prototype.toJSON = function() {
return Payload.toObject(this, $protobuf.util.toJSONOptions);
};

return Payload;
})();

swarm.GpuRequest = (function() {

const GpuRequest = function (properties) {
this.models = [];
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

GpuRequest.prototype.models = $util.emptyArray;
GpuRequest.prototype.minMemoryGb = 0;
GpuRequest.prototype.maxMemoryGb = 0;
GpuRequest.prototype.count = 0;
GpuRequest.prototype.minDriver = "";
GpuRequest.prototype.minCuda = "";
GpuRequest.prototype.minCompute = "";
GpuRequest.prototype.driverIfKnown = false;
GpuRequest.prototype.codeFrom = "";
GpuRequest.prototype.codeBelow = "";
GpuRequest.prototype.compatDrivers = "";
GpuRequest.prototype.ptx = null;
GpuRequest.prototype.ptxFromLock = null;

let $oneOfFields;

// Virtual OneOf for proto3 optional field
$Object.defineProperty(GpuRequest.prototype, "_ptx", {
get: $util.oneOfGetter($oneOfFields = ["ptx"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(GpuRequest.prototype, "_ptxFromLock", {
get: $util.oneOfGetter($oneOfFields = ["ptxFromLock"]),
set: $util.oneOfSetter($oneOfFields)
});

GpuRequest.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.models != null && message.models.length)
for (let i = 0; i < message.models.length; ++i)
writer.uint32(10).string(message.models[i]);
if (message.minMemoryGb != null && $Object.hasOwnProperty.call(message, "minMemoryGb") && !$Object.is(message.minMemoryGb, 0))
writer.uint32(17).double(message.minMemoryGb);
if (message.maxMemoryGb != null && $Object.hasOwnProperty.call(message, "maxMemoryGb") && !$Object.is(message.maxMemoryGb, 0))
writer.uint32(25).double(message.maxMemoryGb);
if (message.count != null && $Object.hasOwnProperty.call(message, "count") && message.count !== 0)
writer.uint32(32).uint32(message.count);
if (message.minDriver != null && $Object.hasOwnProperty.call(message, "minDriver") && message.minDriver !== "")
writer.uint32(42).string(message.minDriver);
if (message.minCuda != null && $Object.hasOwnProperty.call(message, "minCuda") && message.minCuda !== "")
writer.uint32(50).string(message.minCuda);
if (message.minCompute != null && $Object.hasOwnProperty.call(message, "minCompute") && message.minCompute !== "")
writer.uint32(58).string(message.minCompute);
if (message.driverIfKnown != null && $Object.hasOwnProperty.call(message, "driverIfKnown") && message.driverIfKnown !== false)
writer.uint32(64).bool(message.driverIfKnown);
if (message.codeFrom != null && $Object.hasOwnProperty.call(message, "codeFrom") && message.codeFrom !== "")
writer.uint32(74).string(message.codeFrom);
if (message.codeBelow != null && $Object.hasOwnProperty.call(message, "codeBelow") && message.codeBelow !== "")
writer.uint32(82).string(message.codeBelow);
if (message.compatDrivers != null && $Object.hasOwnProperty.call(message, "compatDrivers") && message.compatDrivers !== "")
writer.uint32(90).string(message.compatDrivers);
if (message.ptx != null && $Object.hasOwnProperty.call(message, "ptx"))
$root.swarm.PtxNeed.encode(message.ptx, writer.uint32(98).fork(), _depth + 1).ldelim();
if (message.ptxFromLock != null && $Object.hasOwnProperty.call(message, "ptxFromLock"))
writer.uint32(104).bool(message.ptxFromLock);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

GpuRequest.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.GpuRequest();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if (!(message.models && message.models.length))
message.models = [];
message.models.push(reader.stringVerify());
continue;
}
case 2: {
if (wireType !== 1)
break;
if (!$Object.is(value = reader.double(), 0))
message.minMemoryGb = value;
else
delete message.minMemoryGb;
continue;
}
case 3: {
if (wireType !== 1)
break;
if (!$Object.is(value = reader.double(), 0))
message.maxMemoryGb = value;
else
delete message.maxMemoryGb;
continue;
}
case 4: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.count = value;
else
delete message.count;
continue;
}
case 5: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.minDriver = value;
else
delete message.minDriver;
continue;
}
case 6: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.minCuda = value;
else
delete message.minCuda;
continue;
}
case 7: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.minCompute = value;
else
delete message.minCompute;
continue;
}
case 8: {
if (wireType !== 0)
break;
if (value = reader.bool())
message.driverIfKnown = value;
else
delete message.driverIfKnown;
continue;
}
case 9: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.codeFrom = value;
else
delete message.codeFrom;
continue;
}
case 10: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.codeBelow = value;
else
delete message.codeBelow;
continue;
}
case 11: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.compatDrivers = value;
else
delete message.compatDrivers;
continue;
}
case 12: {
if (wireType !== 2)
break;
message.ptx = $root.swarm.PtxNeed.decode(reader, reader.size(), $undefined, _depth + 1, message.ptx);
message._ptx = "ptx";
continue;
}
case 13: {
if (wireType !== 0)
break;
message.ptxFromLock = reader.bool();
message._ptxFromLock = "ptxFromLock";
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

GpuRequest.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.arrays || options.defaults)
object.models = [];
if (options.defaults) {
object.minMemoryGb = 0;
object.maxMemoryGb = 0;
object.count = 0;
object.minDriver = "";
object.minCuda = "";
object.minCompute = "";
object.driverIfKnown = false;
object.codeFrom = "";
object.codeBelow = "";
object.compatDrivers = "";
}
if (message.models && message.models.length) {
object.models = $Array(message.models.length);
for (let j = 0; j < message.models.length; ++j)
object.models[j] = message.models[j];
}
if (message.minMemoryGb != null && $Object.hasOwnProperty.call(message, "minMemoryGb"))
object.minMemoryGb = options.json && !$isFinite(message.minMemoryGb) ? $String(message.minMemoryGb) : message.minMemoryGb;
if (message.maxMemoryGb != null && $Object.hasOwnProperty.call(message, "maxMemoryGb"))
object.maxMemoryGb = options.json && !$isFinite(message.maxMemoryGb) ? $String(message.maxMemoryGb) : message.maxMemoryGb;
if (message.count != null && $Object.hasOwnProperty.call(message, "count"))
object.count = message.count;
if (message.minDriver != null && $Object.hasOwnProperty.call(message, "minDriver"))
object.minDriver = message.minDriver;
if (message.minCuda != null && $Object.hasOwnProperty.call(message, "minCuda"))
object.minCuda = message.minCuda;
if (message.minCompute != null && $Object.hasOwnProperty.call(message, "minCompute"))
object.minCompute = message.minCompute;
if (message.driverIfKnown != null && $Object.hasOwnProperty.call(message, "driverIfKnown"))
object.driverIfKnown = message.driverIfKnown;
if (message.codeFrom != null && $Object.hasOwnProperty.call(message, "codeFrom"))
object.codeFrom = message.codeFrom;
if (message.codeBelow != null && $Object.hasOwnProperty.call(message, "codeBelow"))
object.codeBelow = message.codeBelow;
if (message.compatDrivers != null && $Object.hasOwnProperty.call(message, "compatDrivers"))
object.compatDrivers = message.compatDrivers;
if (message.ptx != null && $Object.hasOwnProperty.call(message, "ptx"))
object.ptx = $root.swarm.PtxNeed.toObject(message.ptx, options, _depth + 1);
if (message.ptxFromLock != null && $Object.hasOwnProperty.call(message, "ptxFromLock"))
object.ptxFromLock = message.ptxFromLock;
return object;
};

GpuRequest.prototype.toJSON = function() {
return GpuRequest.toObject(this, $protobuf.util.toJSONOptions);
};

return GpuRequest;
})();

swarm.PtxNeed = (function() {

const PtxNeed = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

PtxNeed.prototype.compute = "";
PtxNeed.prototype.driver = "";

PtxNeed.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.compute != null && $Object.hasOwnProperty.call(message, "compute") && message.compute !== "")
writer.uint32(10).string(message.compute);
if (message.driver != null && $Object.hasOwnProperty.call(message, "driver") && message.driver !== "")
writer.uint32(18).string(message.driver);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

PtxNeed.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.PtxNeed();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.compute = value;
else
delete message.compute;
continue;
}
case 2: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.driver = value;
else
delete message.driver;
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

PtxNeed.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
object.compute = "";
object.driver = "";
}
if (message.compute != null && $Object.hasOwnProperty.call(message, "compute"))
object.compute = message.compute;
if (message.driver != null && $Object.hasOwnProperty.call(message, "driver"))
object.driver = message.driver;
return object;
};

PtxNeed.prototype.toJSON = function() {
return PtxNeed.toObject(this, $protobuf.util.toJSONOptions);
};

return PtxNeed;
})();

swarm.UnitOffer = (function() {

const UnitOffer = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

UnitOffer.prototype.unit = "";
UnitOffer.prototype.model = "";
UnitOffer.prototype.vramMib = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
UnitOffer.prototype.memoryGb = 0;
UnitOffer.prototype.claimed = false;
UnitOffer.prototype.cpus = 0;
UnitOffer.prototype.memoryMib = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
UnitOffer.prototype.compute = "";

UnitOffer.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.unit != null && $Object.hasOwnProperty.call(message, "unit") && message.unit !== "")
writer.uint32(10).string(message.unit);
if (message.model != null && $Object.hasOwnProperty.call(message, "model") && message.model !== "")
writer.uint32(18).string(message.model);
if (message.vramMib != null && $Object.hasOwnProperty.call(message, "vramMib") && (typeof message.vramMib === "object" ? message.vramMib.low || message.vramMib.high : message.vramMib !== 0))
writer.uint32(24).uint64(message.vramMib);
if (message.memoryGb != null && $Object.hasOwnProperty.call(message, "memoryGb") && !$Object.is(message.memoryGb, 0))
writer.uint32(33).double(message.memoryGb);
if (message.claimed != null && $Object.hasOwnProperty.call(message, "claimed") && message.claimed !== false)
writer.uint32(40).bool(message.claimed);
if (message.cpus != null && $Object.hasOwnProperty.call(message, "cpus") && !$Object.is(message.cpus, 0))
writer.uint32(49).double(message.cpus);
if (message.memoryMib != null && $Object.hasOwnProperty.call(message, "memoryMib") && (typeof message.memoryMib === "object" ? message.memoryMib.low || message.memoryMib.high : message.memoryMib !== 0))
writer.uint32(56).uint64(message.memoryMib);
if (message.compute != null && $Object.hasOwnProperty.call(message, "compute") && message.compute !== "")
writer.uint32(66).string(message.compute);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

UnitOffer.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.UnitOffer();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.unit = value;
else
delete message.unit;
continue;
}
case 2: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.model = value;
else
delete message.model;
continue;
}
case 3: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.vramMib = value;
else
delete message.vramMib;
continue;
}
case 4: {
if (wireType !== 1)
break;
if (!$Object.is(value = reader.double(), 0))
message.memoryGb = value;
else
delete message.memoryGb;
continue;
}
case 5: {
if (wireType !== 0)
break;
if (value = reader.bool())
message.claimed = value;
else
delete message.claimed;
continue;
}
case 6: {
if (wireType !== 1)
break;
if (!$Object.is(value = reader.double(), 0))
message.cpus = value;
else
delete message.cpus;
continue;
}
case 7: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.memoryMib = value;
else
delete message.memoryMib;
continue;
}
case 8: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.compute = value;
else
delete message.compute;
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

UnitOffer.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
object.unit = "";
object.model = "";
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.vramMib = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.vramMib = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
object.memoryGb = 0;
object.claimed = false;
object.cpus = 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.memoryMib = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.memoryMib = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
object.compute = "";
}
if (message.unit != null && $Object.hasOwnProperty.call(message, "unit"))
object.unit = message.unit;
if (message.model != null && $Object.hasOwnProperty.call(message, "model"))
object.model = message.model;
if (message.vramMib != null && $Object.hasOwnProperty.call(message, "vramMib"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.vramMib = typeof message.vramMib === "number" ? $BigInt(message.vramMib) : $util.Long.fromBits(message.vramMib.low >>> 0, message.vramMib.high >>> 0, true).toBigInt();
else if (typeof message.vramMib === "number")
object.vramMib = options.longs === $String ? $String(message.vramMib) : message.vramMib;
else
object.vramMib = options.longs === $String ? $util.Long.prototype.toString.call(message.vramMib) : options.longs === $Number ? new $util.LongBits(message.vramMib.low >>> 0, message.vramMib.high >>> 0).toNumber(true) : message.vramMib;
if (message.memoryGb != null && $Object.hasOwnProperty.call(message, "memoryGb"))
object.memoryGb = options.json && !$isFinite(message.memoryGb) ? $String(message.memoryGb) : message.memoryGb;
if (message.claimed != null && $Object.hasOwnProperty.call(message, "claimed"))
object.claimed = message.claimed;
if (message.cpus != null && $Object.hasOwnProperty.call(message, "cpus"))
object.cpus = options.json && !$isFinite(message.cpus) ? $String(message.cpus) : message.cpus;
if (message.memoryMib != null && $Object.hasOwnProperty.call(message, "memoryMib"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.memoryMib = typeof message.memoryMib === "number" ? $BigInt(message.memoryMib) : $util.Long.fromBits(message.memoryMib.low >>> 0, message.memoryMib.high >>> 0, true).toBigInt();
else if (typeof message.memoryMib === "number")
object.memoryMib = options.longs === $String ? $String(message.memoryMib) : message.memoryMib;
else
object.memoryMib = options.longs === $String ? $util.Long.prototype.toString.call(message.memoryMib) : options.longs === $Number ? new $util.LongBits(message.memoryMib.low >>> 0, message.memoryMib.high >>> 0).toNumber(true) : message.memoryMib;
if (message.compute != null && $Object.hasOwnProperty.call(message, "compute"))
object.compute = message.compute;
return object;
};

UnitOffer.prototype.toJSON = function() {
return UnitOffer.toObject(this, $protobuf.util.toJSONOptions);
};

return UnitOffer;
})();

swarm.Blob = (function() {

const Blob = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

Blob.prototype.sha256 = "";
Blob.prototype.sizeBytes = $util.Long ? $util.Long.fromBits(0,0,true) : 0;

Blob.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.sha256 != null && $Object.hasOwnProperty.call(message, "sha256") && message.sha256 !== "")
writer.uint32(10).string(message.sha256);
if (message.sizeBytes != null && $Object.hasOwnProperty.call(message, "sizeBytes") && (typeof message.sizeBytes === "object" ? message.sizeBytes.low || message.sizeBytes.high : message.sizeBytes !== 0))
writer.uint32(16).uint64(message.sizeBytes);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

Blob.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.Blob();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.sha256 = value;
else
delete message.sha256;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.sizeBytes = value;
else
delete message.sizeBytes;
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

Blob.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
object.sha256 = "";
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.sizeBytes = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.sizeBytes = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
}
if (message.sha256 != null && $Object.hasOwnProperty.call(message, "sha256"))
object.sha256 = message.sha256;
if (message.sizeBytes != null && $Object.hasOwnProperty.call(message, "sizeBytes"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.sizeBytes = typeof message.sizeBytes === "number" ? $BigInt(message.sizeBytes) : $util.Long.fromBits(message.sizeBytes.low >>> 0, message.sizeBytes.high >>> 0, true).toBigInt();
else if (typeof message.sizeBytes === "number")
object.sizeBytes = options.longs === $String ? $String(message.sizeBytes) : message.sizeBytes;
else
object.sizeBytes = options.longs === $String ? $util.Long.prototype.toString.call(message.sizeBytes) : options.longs === $Number ? new $util.LongBits(message.sizeBytes.low >>> 0, message.sizeBytes.high >>> 0).toNumber(true) : message.sizeBytes;
return object;
};

Blob.prototype.toJSON = function() {
return Blob.toObject(this, $protobuf.util.toJSONOptions);
};

return Blob;
})();

swarm.ImageNeed = (function() {

const ImageNeed = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

ImageNeed.prototype.list = "";
ImageNeed.prototype.sizeBytes = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
ImageNeed.prototype.diskBytes = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
ImageNeed.prototype.host = "";
ImageNeed.prototype.arch = "";
ImageNeed.prototype.libc = "";

ImageNeed.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.list != null && $Object.hasOwnProperty.call(message, "list") && message.list !== "")
writer.uint32(10).string(message.list);
if (message.sizeBytes != null && $Object.hasOwnProperty.call(message, "sizeBytes") && (typeof message.sizeBytes === "object" ? message.sizeBytes.low || message.sizeBytes.high : message.sizeBytes !== 0))
writer.uint32(16).uint64(message.sizeBytes);
if (message.diskBytes != null && $Object.hasOwnProperty.call(message, "diskBytes") && (typeof message.diskBytes === "object" ? message.diskBytes.low || message.diskBytes.high : message.diskBytes !== 0))
writer.uint32(24).uint64(message.diskBytes);
if (message.host != null && $Object.hasOwnProperty.call(message, "host") && message.host !== "")
writer.uint32(34).string(message.host);
if (message.arch != null && $Object.hasOwnProperty.call(message, "arch") && message.arch !== "")
writer.uint32(42).string(message.arch);
if (message.libc != null && $Object.hasOwnProperty.call(message, "libc") && message.libc !== "")
writer.uint32(50).string(message.libc);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

ImageNeed.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.ImageNeed();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.list = value;
else
delete message.list;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.sizeBytes = value;
else
delete message.sizeBytes;
continue;
}
case 3: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.diskBytes = value;
else
delete message.diskBytes;
continue;
}
case 4: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.host = value;
else
delete message.host;
continue;
}
case 5: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.arch = value;
else
delete message.arch;
continue;
}
case 6: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.libc = value;
else
delete message.libc;
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

ImageNeed.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
object.list = "";
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.sizeBytes = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.sizeBytes = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.diskBytes = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.diskBytes = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
object.host = "";
object.arch = "";
object.libc = "";
}
if (message.list != null && $Object.hasOwnProperty.call(message, "list"))
object.list = message.list;
if (message.sizeBytes != null && $Object.hasOwnProperty.call(message, "sizeBytes"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.sizeBytes = typeof message.sizeBytes === "number" ? $BigInt(message.sizeBytes) : $util.Long.fromBits(message.sizeBytes.low >>> 0, message.sizeBytes.high >>> 0, true).toBigInt();
else if (typeof message.sizeBytes === "number")
object.sizeBytes = options.longs === $String ? $String(message.sizeBytes) : message.sizeBytes;
else
object.sizeBytes = options.longs === $String ? $util.Long.prototype.toString.call(message.sizeBytes) : options.longs === $Number ? new $util.LongBits(message.sizeBytes.low >>> 0, message.sizeBytes.high >>> 0).toNumber(true) : message.sizeBytes;
if (message.diskBytes != null && $Object.hasOwnProperty.call(message, "diskBytes"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.diskBytes = typeof message.diskBytes === "number" ? $BigInt(message.diskBytes) : $util.Long.fromBits(message.diskBytes.low >>> 0, message.diskBytes.high >>> 0, true).toBigInt();
else if (typeof message.diskBytes === "number")
object.diskBytes = options.longs === $String ? $String(message.diskBytes) : message.diskBytes;
else
object.diskBytes = options.longs === $String ? $util.Long.prototype.toString.call(message.diskBytes) : options.longs === $Number ? new $util.LongBits(message.diskBytes.low >>> 0, message.diskBytes.high >>> 0).toNumber(true) : message.diskBytes;
if (message.host != null && $Object.hasOwnProperty.call(message, "host"))
object.host = message.host;
if (message.arch != null && $Object.hasOwnProperty.call(message, "arch"))
object.arch = message.arch;
if (message.libc != null && $Object.hasOwnProperty.call(message, "libc"))
object.libc = message.libc;
return object;
};

ImageNeed.prototype.toJSON = function() {
return ImageNeed.toObject(this, $protobuf.util.toJSONOptions);
};

return ImageNeed;
})();

swarm.Payment = (function() {

const Payment = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

Payment.prototype.currency = "";
Payment.prototype.chain = null;

let $oneOfFields;

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Payment.prototype, "_chain", {
get: $util.oneOfGetter($oneOfFields = ["chain"]),
set: $util.oneOfSetter($oneOfFields)
});

Payment.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.currency != null && $Object.hasOwnProperty.call(message, "currency") && message.currency !== "")
writer.uint32(10).string(message.currency);
if (message.chain != null && $Object.hasOwnProperty.call(message, "chain"))
writer.uint32(18).string(message.chain);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

Payment.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.Payment();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.currency = value;
else
delete message.currency;
continue;
}
case 2: {
if (wireType !== 2)
break;
message.chain = reader.stringVerify();
message._chain = "chain";
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

Payment.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults)
object.currency = "";
if (message.currency != null && $Object.hasOwnProperty.call(message, "currency"))
object.currency = message.currency;
if (message.chain != null && $Object.hasOwnProperty.call(message, "chain"))
object.chain = message.chain;
return object;
};

Payment.prototype.toJSON = function() {
return Payment.toObject(this, $protobuf.util.toJSONOptions);
};

return Payment;
})();

swarm.Payee = (function() {

const Payee = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

Payee.prototype.receiver = "";
Payee.prototype.authorizer = "";

Payee.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.receiver != null && $Object.hasOwnProperty.call(message, "receiver") && message.receiver !== "")
writer.uint32(10).string(message.receiver);
if (message.authorizer != null && $Object.hasOwnProperty.call(message, "authorizer") && message.authorizer !== "")
writer.uint32(18).string(message.authorizer);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

Payee.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.Payee();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.receiver = value;
else
delete message.receiver;
continue;
}
case 2: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.authorizer = value;
else
delete message.authorizer;
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

Payee.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
object.receiver = "";
object.authorizer = "";
}
if (message.receiver != null && $Object.hasOwnProperty.call(message, "receiver"))
object.receiver = message.receiver;
if (message.authorizer != null && $Object.hasOwnProperty.call(message, "authorizer"))
object.authorizer = message.authorizer;
return object;
};

Payee.prototype.toJSON = function() {
return Payee.toObject(this, $protobuf.util.toJSONOptions);
};

return Payee;
})();

swarm.Voucher = (function() {

const Voucher = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

Voucher.prototype.totalMicro = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
Voucher.prototype.signature = "";

Voucher.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.totalMicro != null && $Object.hasOwnProperty.call(message, "totalMicro") && (typeof message.totalMicro === "object" ? message.totalMicro.low || message.totalMicro.high : message.totalMicro !== 0))
writer.uint32(8).uint64(message.totalMicro);
if (message.signature != null && $Object.hasOwnProperty.call(message, "signature") && message.signature !== "")
writer.uint32(18).string(message.signature);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

Voucher.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.Voucher();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.totalMicro = value;
else
delete message.totalMicro;
continue;
}
case 2: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.signature = value;
else
delete message.signature;
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

Voucher.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.totalMicro = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.totalMicro = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
object.signature = "";
}
if (message.totalMicro != null && $Object.hasOwnProperty.call(message, "totalMicro"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.totalMicro = typeof message.totalMicro === "number" ? $BigInt(message.totalMicro) : $util.Long.fromBits(message.totalMicro.low >>> 0, message.totalMicro.high >>> 0, true).toBigInt();
else if (typeof message.totalMicro === "number")
object.totalMicro = options.longs === $String ? $String(message.totalMicro) : message.totalMicro;
else
object.totalMicro = options.longs === $String ? $util.Long.prototype.toString.call(message.totalMicro) : options.longs === $Number ? new $util.LongBits(message.totalMicro.low >>> 0, message.totalMicro.high >>> 0).toNumber(true) : message.totalMicro;
if (message.signature != null && $Object.hasOwnProperty.call(message, "signature"))
object.signature = message.signature;
return object;
};

Voucher.prototype.toJSON = function() {
return Voucher.toObject(this, $protobuf.util.toJSONOptions);
};

return Voucher;
})();

swarm.Requirements = (function() {

const Requirements = function (properties) {
this.extraIndexes = [];
this.features = [];
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

Requirements.prototype.nodes = 0;
Requirements.prototype.gpus = null;
Requirements.prototype.cpus = 0;
Requirements.prototype.memoryMib = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
Requirements.prototype.region = "";
Requirements.prototype.maxPriceMicroPerGpuHour = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
Requirements.prototype.acceptClaimed = false;
Requirements.prototype.archiveBytes = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
Requirements.prototype.durationMs = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
Requirements.prototype.termMs = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
Requirements.prototype.ray = "";
Requirements.prototype.python = "";
Requirements.prototype.requirements = "";
Requirements.prototype.perNode = false;
Requirements.prototype.egress = "";
Requirements.prototype.dataBytes = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
Requirements.prototype.minNodes = 0;
Requirements.prototype.index = "";
Requirements.prototype.extraIndexes = $util.emptyArray;
Requirements.prototype.packageSketch = null;
Requirements.prototype.hub = false;
Requirements.prototype.family = "";
Requirements.prototype.image = null;
Requirements.prototype.forget = null;
Requirements.prototype.features = $util.emptyArray;
Requirements.prototype.packed = null;
Requirements.prototype.divisible = null;
Requirements.prototype.isService = null;
Requirements.prototype.sync = null;
Requirements.prototype.isolation = null;
Requirements.prototype.archiveSketch = null;
Requirements.prototype.pays = null;
Requirements.prototype.limitUnit = null;
Requirements.prototype.rayOnDemand = null;
Requirements.prototype.maxNodes = null;
Requirements.prototype.totalGpus = null;

let $oneOfFields;

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Requirements.prototype, "_packageSketch", {
get: $util.oneOfGetter($oneOfFields = ["packageSketch"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Requirements.prototype, "_forget", {
get: $util.oneOfGetter($oneOfFields = ["forget"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Requirements.prototype, "_packed", {
get: $util.oneOfGetter($oneOfFields = ["packed"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Requirements.prototype, "_divisible", {
get: $util.oneOfGetter($oneOfFields = ["divisible"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Requirements.prototype, "_isService", {
get: $util.oneOfGetter($oneOfFields = ["isService"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Requirements.prototype, "_sync", {
get: $util.oneOfGetter($oneOfFields = ["sync"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Requirements.prototype, "_isolation", {
get: $util.oneOfGetter($oneOfFields = ["isolation"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Requirements.prototype, "_archiveSketch", {
get: $util.oneOfGetter($oneOfFields = ["archiveSketch"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Requirements.prototype, "_pays", {
get: $util.oneOfGetter($oneOfFields = ["pays"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Requirements.prototype, "_limitUnit", {
get: $util.oneOfGetter($oneOfFields = ["limitUnit"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Requirements.prototype, "_rayOnDemand", {
get: $util.oneOfGetter($oneOfFields = ["rayOnDemand"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Requirements.prototype, "_maxNodes", {
get: $util.oneOfGetter($oneOfFields = ["maxNodes"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Requirements.prototype, "_totalGpus", {
get: $util.oneOfGetter($oneOfFields = ["totalGpus"]),
set: $util.oneOfSetter($oneOfFields)
});

Requirements.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.nodes != null && $Object.hasOwnProperty.call(message, "nodes") && message.nodes !== 0)
writer.uint32(8).uint32(message.nodes);
if (message.gpus != null && $Object.hasOwnProperty.call(message, "gpus"))
$root.swarm.GpuRequest.encode(message.gpus, writer.uint32(18).fork(), _depth + 1).ldelim();
if (message.cpus != null && $Object.hasOwnProperty.call(message, "cpus") && !$Object.is(message.cpus, 0))
writer.uint32(25).double(message.cpus);
if (message.memoryMib != null && $Object.hasOwnProperty.call(message, "memoryMib") && (typeof message.memoryMib === "object" ? message.memoryMib.low || message.memoryMib.high : message.memoryMib !== 0))
writer.uint32(32).uint64(message.memoryMib);
if (message.region != null && $Object.hasOwnProperty.call(message, "region") && message.region !== "")
writer.uint32(42).string(message.region);
if (message.maxPriceMicroPerGpuHour != null && $Object.hasOwnProperty.call(message, "maxPriceMicroPerGpuHour") && (typeof message.maxPriceMicroPerGpuHour === "object" ? message.maxPriceMicroPerGpuHour.low || message.maxPriceMicroPerGpuHour.high : message.maxPriceMicroPerGpuHour !== 0))
writer.uint32(48).uint64(message.maxPriceMicroPerGpuHour);
if (message.acceptClaimed != null && $Object.hasOwnProperty.call(message, "acceptClaimed") && message.acceptClaimed !== false)
writer.uint32(56).bool(message.acceptClaimed);
if (message.archiveBytes != null && $Object.hasOwnProperty.call(message, "archiveBytes") && (typeof message.archiveBytes === "object" ? message.archiveBytes.low || message.archiveBytes.high : message.archiveBytes !== 0))
writer.uint32(64).uint64(message.archiveBytes);
if (message.durationMs != null && $Object.hasOwnProperty.call(message, "durationMs") && (typeof message.durationMs === "object" ? message.durationMs.low || message.durationMs.high : message.durationMs !== 0))
writer.uint32(72).uint64(message.durationMs);
if (message.termMs != null && $Object.hasOwnProperty.call(message, "termMs") && (typeof message.termMs === "object" ? message.termMs.low || message.termMs.high : message.termMs !== 0))
writer.uint32(80).uint64(message.termMs);
if (message.ray != null && $Object.hasOwnProperty.call(message, "ray") && message.ray !== "")
writer.uint32(90).string(message.ray);
if (message.python != null && $Object.hasOwnProperty.call(message, "python") && message.python !== "")
writer.uint32(98).string(message.python);
if (message.requirements != null && $Object.hasOwnProperty.call(message, "requirements") && message.requirements !== "")
writer.uint32(106).string(message.requirements);
if (message.perNode != null && $Object.hasOwnProperty.call(message, "perNode") && message.perNode !== false)
writer.uint32(112).bool(message.perNode);
if (message.egress != null && $Object.hasOwnProperty.call(message, "egress") && message.egress !== "")
writer.uint32(122).string(message.egress);
if (message.dataBytes != null && $Object.hasOwnProperty.call(message, "dataBytes") && (typeof message.dataBytes === "object" ? message.dataBytes.low || message.dataBytes.high : message.dataBytes !== 0))
writer.uint32(128).uint64(message.dataBytes);
if (message.minNodes != null && $Object.hasOwnProperty.call(message, "minNodes") && message.minNodes !== 0)
writer.uint32(136).uint32(message.minNodes);
if (message.index != null && $Object.hasOwnProperty.call(message, "index") && message.index !== "")
writer.uint32(146).string(message.index);
if (message.extraIndexes != null && message.extraIndexes.length)
for (let i = 0; i < message.extraIndexes.length; ++i)
writer.uint32(154).string(message.extraIndexes[i]);
if (message.hub != null && $Object.hasOwnProperty.call(message, "hub") && message.hub !== false)
writer.uint32(160).bool(message.hub);
if (message.family != null && $Object.hasOwnProperty.call(message, "family") && message.family !== "")
writer.uint32(170).string(message.family);
if (message.image != null && $Object.hasOwnProperty.call(message, "image"))
$root.swarm.ImageNeed.encode(message.image, writer.uint32(178).fork(), _depth + 1).ldelim();
if (message.forget != null && $Object.hasOwnProperty.call(message, "forget"))
writer.uint32(184).bool(message.forget);
if (message.features != null && message.features.length)
for (let i = 0; i < message.features.length; ++i)
writer.uint32(202).string(message.features[i]);
if (message.packed != null && $Object.hasOwnProperty.call(message, "packed"))
writer.uint32(208).bool(message.packed);
if (message.rayOnDemand != null && $Object.hasOwnProperty.call(message, "rayOnDemand"))
writer.uint32(216).bool(message.rayOnDemand);
if (message.maxNodes != null && $Object.hasOwnProperty.call(message, "maxNodes"))
writer.uint32(224).uint32(message.maxNodes);
if (message.totalGpus != null && $Object.hasOwnProperty.call(message, "totalGpus"))
writer.uint32(232).uint32(message.totalGpus);
if (message.divisible != null && $Object.hasOwnProperty.call(message, "divisible"))
writer.uint32(328).bool(message.divisible);
if (message.isService != null && $Object.hasOwnProperty.call(message, "isService"))
writer.uint32(336).bool(message.isService);
if (message.sync != null && $Object.hasOwnProperty.call(message, "sync"))
writer.uint32(482).string(message.sync);
if (message.archiveSketch != null && $Object.hasOwnProperty.call(message, "archiveSketch"))
writer.uint32(562).string(message.archiveSketch);
if (message.packageSketch != null && $Object.hasOwnProperty.call(message, "packageSketch"))
writer.uint32(578).string(message.packageSketch);
if (message.isolation != null && $Object.hasOwnProperty.call(message, "isolation"))
writer.uint32(858).string(message.isolation);
if (message.pays != null && $Object.hasOwnProperty.call(message, "pays"))
$root.swarm.Payment.encode(message.pays, writer.uint32(962).fork(), _depth + 1).ldelim();
if (message.limitUnit != null && $Object.hasOwnProperty.call(message, "limitUnit"))
writer.uint32(970).string(message.limitUnit);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

Requirements.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.Requirements();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.nodes = value;
else
delete message.nodes;
continue;
}
case 2: {
if (wireType !== 2)
break;
message.gpus = $root.swarm.GpuRequest.decode(reader, reader.size(), $undefined, _depth + 1, message.gpus);
continue;
}
case 3: {
if (wireType !== 1)
break;
if (!$Object.is(value = reader.double(), 0))
message.cpus = value;
else
delete message.cpus;
continue;
}
case 4: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.memoryMib = value;
else
delete message.memoryMib;
continue;
}
case 5: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.region = value;
else
delete message.region;
continue;
}
case 6: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.maxPriceMicroPerGpuHour = value;
else
delete message.maxPriceMicroPerGpuHour;
continue;
}
case 7: {
if (wireType !== 0)
break;
if (value = reader.bool())
message.acceptClaimed = value;
else
delete message.acceptClaimed;
continue;
}
case 8: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.archiveBytes = value;
else
delete message.archiveBytes;
continue;
}
case 9: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.durationMs = value;
else
delete message.durationMs;
continue;
}
case 10: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.termMs = value;
else
delete message.termMs;
continue;
}
case 11: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.ray = value;
else
delete message.ray;
continue;
}
case 12: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.python = value;
else
delete message.python;
continue;
}
case 13: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.requirements = value;
else
delete message.requirements;
continue;
}
case 14: {
if (wireType !== 0)
break;
if (value = reader.bool())
message.perNode = value;
else
delete message.perNode;
continue;
}
case 15: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.egress = value;
else
delete message.egress;
continue;
}
case 16: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.dataBytes = value;
else
delete message.dataBytes;
continue;
}
case 17: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.minNodes = value;
else
delete message.minNodes;
continue;
}
case 18: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.index = value;
else
delete message.index;
continue;
}
case 19: {
if (wireType !== 2)
break;
if (!(message.extraIndexes && message.extraIndexes.length))
message.extraIndexes = [];
message.extraIndexes.push(reader.stringVerify());
continue;
}
case 72: {
if (wireType !== 2)
break;
message.packageSketch = reader.stringVerify();
message._packageSketch = "packageSketch";
continue;
}
case 20: {
if (wireType !== 0)
break;
if (value = reader.bool())
message.hub = value;
else
delete message.hub;
continue;
}
case 21: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.family = value;
else
delete message.family;
continue;
}
case 22: {
if (wireType !== 2)
break;
message.image = $root.swarm.ImageNeed.decode(reader, reader.size(), $undefined, _depth + 1, message.image);
continue;
}
case 23: {
if (wireType !== 0)
break;
message.forget = reader.bool();
message._forget = "forget";
continue;
}
case 25: {
if (wireType !== 2)
break;
if (!(message.features && message.features.length))
message.features = [];
message.features.push(reader.stringVerify());
continue;
}
case 26: {
if (wireType !== 0)
break;
message.packed = reader.bool();
message._packed = "packed";
continue;
}
case 41: {
if (wireType !== 0)
break;
message.divisible = reader.bool();
message._divisible = "divisible";
continue;
}
case 42: {
if (wireType !== 0)
break;
message.isService = reader.bool();
message._isService = "isService";
continue;
}
case 60: {
if (wireType !== 2)
break;
message.sync = reader.stringVerify();
message._sync = "sync";
continue;
}
case 107: {
if (wireType !== 2)
break;
message.isolation = reader.stringVerify();
message._isolation = "isolation";
continue;
}
case 70: {
if (wireType !== 2)
break;
message.archiveSketch = reader.stringVerify();
message._archiveSketch = "archiveSketch";
continue;
}
case 120: {
if (wireType !== 2)
break;
message.pays = $root.swarm.Payment.decode(reader, reader.size(), $undefined, _depth + 1, message.pays);
message._pays = "pays";
continue;
}
case 121: {
if (wireType !== 2)
break;
message.limitUnit = reader.stringVerify();
message._limitUnit = "limitUnit";
continue;
}
case 27: {
if (wireType !== 0)
break;
message.rayOnDemand = reader.bool();
message._rayOnDemand = "rayOnDemand";
continue;
}
case 28: {
if (wireType !== 0)
break;
message.maxNodes = reader.uint32();
message._maxNodes = "maxNodes";
continue;
}
case 29: {
if (wireType !== 0)
break;
message.totalGpus = reader.uint32();
message._totalGpus = "totalGpus";
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

Requirements.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.arrays || options.defaults) {
object.extraIndexes = [];
object.features = [];
}
if (options.defaults) {
object.nodes = 0;
object.gpus = null;
object.cpus = 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.memoryMib = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.memoryMib = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
object.region = "";
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.maxPriceMicroPerGpuHour = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.maxPriceMicroPerGpuHour = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
object.acceptClaimed = false;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.archiveBytes = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.archiveBytes = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.durationMs = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.durationMs = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.termMs = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.termMs = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
object.ray = "";
object.python = "";
object.requirements = "";
object.perNode = false;
object.egress = "";
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.dataBytes = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.dataBytes = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
object.minNodes = 0;
object.index = "";
object.hub = false;
object.family = "";
object.image = null;
}
if (message.nodes != null && $Object.hasOwnProperty.call(message, "nodes"))
object.nodes = message.nodes;
if (message.gpus != null && $Object.hasOwnProperty.call(message, "gpus"))
object.gpus = $root.swarm.GpuRequest.toObject(message.gpus, options, _depth + 1);
if (message.cpus != null && $Object.hasOwnProperty.call(message, "cpus"))
object.cpus = options.json && !$isFinite(message.cpus) ? $String(message.cpus) : message.cpus;
if (message.memoryMib != null && $Object.hasOwnProperty.call(message, "memoryMib"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.memoryMib = typeof message.memoryMib === "number" ? $BigInt(message.memoryMib) : $util.Long.fromBits(message.memoryMib.low >>> 0, message.memoryMib.high >>> 0, true).toBigInt();
else if (typeof message.memoryMib === "number")
object.memoryMib = options.longs === $String ? $String(message.memoryMib) : message.memoryMib;
else
object.memoryMib = options.longs === $String ? $util.Long.prototype.toString.call(message.memoryMib) : options.longs === $Number ? new $util.LongBits(message.memoryMib.low >>> 0, message.memoryMib.high >>> 0).toNumber(true) : message.memoryMib;
if (message.region != null && $Object.hasOwnProperty.call(message, "region"))
object.region = message.region;
if (message.maxPriceMicroPerGpuHour != null && $Object.hasOwnProperty.call(message, "maxPriceMicroPerGpuHour"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.maxPriceMicroPerGpuHour = typeof message.maxPriceMicroPerGpuHour === "number" ? $BigInt(message.maxPriceMicroPerGpuHour) : $util.Long.fromBits(message.maxPriceMicroPerGpuHour.low >>> 0, message.maxPriceMicroPerGpuHour.high >>> 0, true).toBigInt();
else if (typeof message.maxPriceMicroPerGpuHour === "number")
object.maxPriceMicroPerGpuHour = options.longs === $String ? $String(message.maxPriceMicroPerGpuHour) : message.maxPriceMicroPerGpuHour;
else
object.maxPriceMicroPerGpuHour = options.longs === $String ? $util.Long.prototype.toString.call(message.maxPriceMicroPerGpuHour) : options.longs === $Number ? new $util.LongBits(message.maxPriceMicroPerGpuHour.low >>> 0, message.maxPriceMicroPerGpuHour.high >>> 0).toNumber(true) : message.maxPriceMicroPerGpuHour;
if (message.acceptClaimed != null && $Object.hasOwnProperty.call(message, "acceptClaimed"))
object.acceptClaimed = message.acceptClaimed;
if (message.archiveBytes != null && $Object.hasOwnProperty.call(message, "archiveBytes"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.archiveBytes = typeof message.archiveBytes === "number" ? $BigInt(message.archiveBytes) : $util.Long.fromBits(message.archiveBytes.low >>> 0, message.archiveBytes.high >>> 0, true).toBigInt();
else if (typeof message.archiveBytes === "number")
object.archiveBytes = options.longs === $String ? $String(message.archiveBytes) : message.archiveBytes;
else
object.archiveBytes = options.longs === $String ? $util.Long.prototype.toString.call(message.archiveBytes) : options.longs === $Number ? new $util.LongBits(message.archiveBytes.low >>> 0, message.archiveBytes.high >>> 0).toNumber(true) : message.archiveBytes;
if (message.durationMs != null && $Object.hasOwnProperty.call(message, "durationMs"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.durationMs = typeof message.durationMs === "number" ? $BigInt(message.durationMs) : $util.Long.fromBits(message.durationMs.low >>> 0, message.durationMs.high >>> 0, true).toBigInt();
else if (typeof message.durationMs === "number")
object.durationMs = options.longs === $String ? $String(message.durationMs) : message.durationMs;
else
object.durationMs = options.longs === $String ? $util.Long.prototype.toString.call(message.durationMs) : options.longs === $Number ? new $util.LongBits(message.durationMs.low >>> 0, message.durationMs.high >>> 0).toNumber(true) : message.durationMs;
if (message.termMs != null && $Object.hasOwnProperty.call(message, "termMs"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.termMs = typeof message.termMs === "number" ? $BigInt(message.termMs) : $util.Long.fromBits(message.termMs.low >>> 0, message.termMs.high >>> 0, true).toBigInt();
else if (typeof message.termMs === "number")
object.termMs = options.longs === $String ? $String(message.termMs) : message.termMs;
else
object.termMs = options.longs === $String ? $util.Long.prototype.toString.call(message.termMs) : options.longs === $Number ? new $util.LongBits(message.termMs.low >>> 0, message.termMs.high >>> 0).toNumber(true) : message.termMs;
if (message.ray != null && $Object.hasOwnProperty.call(message, "ray"))
object.ray = message.ray;
if (message.python != null && $Object.hasOwnProperty.call(message, "python"))
object.python = message.python;
if (message.requirements != null && $Object.hasOwnProperty.call(message, "requirements"))
object.requirements = message.requirements;
if (message.perNode != null && $Object.hasOwnProperty.call(message, "perNode"))
object.perNode = message.perNode;
if (message.egress != null && $Object.hasOwnProperty.call(message, "egress"))
object.egress = message.egress;
if (message.dataBytes != null && $Object.hasOwnProperty.call(message, "dataBytes"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.dataBytes = typeof message.dataBytes === "number" ? $BigInt(message.dataBytes) : $util.Long.fromBits(message.dataBytes.low >>> 0, message.dataBytes.high >>> 0, true).toBigInt();
else if (typeof message.dataBytes === "number")
object.dataBytes = options.longs === $String ? $String(message.dataBytes) : message.dataBytes;
else
object.dataBytes = options.longs === $String ? $util.Long.prototype.toString.call(message.dataBytes) : options.longs === $Number ? new $util.LongBits(message.dataBytes.low >>> 0, message.dataBytes.high >>> 0).toNumber(true) : message.dataBytes;
if (message.minNodes != null && $Object.hasOwnProperty.call(message, "minNodes"))
object.minNodes = message.minNodes;
if (message.index != null && $Object.hasOwnProperty.call(message, "index"))
object.index = message.index;
if (message.extraIndexes && message.extraIndexes.length) {
object.extraIndexes = $Array(message.extraIndexes.length);
for (let j = 0; j < message.extraIndexes.length; ++j)
object.extraIndexes[j] = message.extraIndexes[j];
}
if (message.hub != null && $Object.hasOwnProperty.call(message, "hub"))
object.hub = message.hub;
if (message.family != null && $Object.hasOwnProperty.call(message, "family"))
object.family = message.family;
if (message.image != null && $Object.hasOwnProperty.call(message, "image"))
object.image = $root.swarm.ImageNeed.toObject(message.image, options, _depth + 1);
if (message.forget != null && $Object.hasOwnProperty.call(message, "forget"))
object.forget = message.forget;
if (message.features && message.features.length) {
object.features = $Array(message.features.length);
for (let j = 0; j < message.features.length; ++j)
object.features[j] = message.features[j];
}
if (message.packed != null && $Object.hasOwnProperty.call(message, "packed"))
object.packed = message.packed;
if (message.rayOnDemand != null && $Object.hasOwnProperty.call(message, "rayOnDemand"))
object.rayOnDemand = message.rayOnDemand;
if (message.maxNodes != null && $Object.hasOwnProperty.call(message, "maxNodes"))
object.maxNodes = message.maxNodes;
if (message.totalGpus != null && $Object.hasOwnProperty.call(message, "totalGpus"))
object.totalGpus = message.totalGpus;
if (message.divisible != null && $Object.hasOwnProperty.call(message, "divisible"))
object.divisible = message.divisible;
if (message.isService != null && $Object.hasOwnProperty.call(message, "isService"))
object.isService = message.isService;
if (message.sync != null && $Object.hasOwnProperty.call(message, "sync"))
object.sync = message.sync;
if (message.archiveSketch != null && $Object.hasOwnProperty.call(message, "archiveSketch"))
object.archiveSketch = message.archiveSketch;
if (message.packageSketch != null && $Object.hasOwnProperty.call(message, "packageSketch"))
object.packageSketch = message.packageSketch;
if (message.isolation != null && $Object.hasOwnProperty.call(message, "isolation"))
object.isolation = message.isolation;
if (message.pays != null && $Object.hasOwnProperty.call(message, "pays"))
object.pays = $root.swarm.Payment.toObject(message.pays, options, _depth + 1);
if (message.limitUnit != null && $Object.hasOwnProperty.call(message, "limitUnit"))
object.limitUnit = message.limitUnit;
return object;
};

Requirements.prototype.toJSON = function() {
return Requirements.toObject(this, $protobuf.util.toJSONOptions);
};

return Requirements;
})();

swarm.DataHolder = (function() {

const DataHolder = function (properties) {
this.addrs = [];
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

DataHolder.prototype.peer = "";
DataHolder.prototype.addrs = $util.emptyArray;

DataHolder.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.peer != null && $Object.hasOwnProperty.call(message, "peer") && message.peer !== "")
writer.uint32(10).string(message.peer);
if (message.addrs != null && message.addrs.length)
for (let i = 0; i < message.addrs.length; ++i)
writer.uint32(18).string(message.addrs[i]);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

DataHolder.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.DataHolder();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.peer = value;
else
delete message.peer;
continue;
}
case 2: {
if (wireType !== 2)
break;
if (!(message.addrs && message.addrs.length))
message.addrs = [];
message.addrs.push(reader.stringVerify());
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

DataHolder.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.arrays || options.defaults)
object.addrs = [];
if (options.defaults)
object.peer = "";
if (message.peer != null && $Object.hasOwnProperty.call(message, "peer"))
object.peer = message.peer;
if (message.addrs && message.addrs.length) {
object.addrs = $Array(message.addrs.length);
for (let j = 0; j < message.addrs.length; ++j)
object.addrs[j] = message.addrs[j];
}
return object;
};

DataHolder.prototype.toJSON = function() {
return DataHolder.toObject(this, $protobuf.util.toJSONOptions);
};

return DataHolder;
})();

swarm.Dataset = (function() {

const Dataset = function (properties) {
this.keptBy = [];
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

Dataset.prototype.name = "";
Dataset.prototype.manifest = null;
Dataset.prototype.sizeBytes = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
Dataset.prototype.keptBy = $util.emptyArray;

Dataset.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.name != null && $Object.hasOwnProperty.call(message, "name") && message.name !== "")
writer.uint32(10).string(message.name);
if (message.manifest != null && $Object.hasOwnProperty.call(message, "manifest"))
$root.swarm.Blob.encode(message.manifest, writer.uint32(18).fork(), _depth + 1).ldelim();
if (message.sizeBytes != null && $Object.hasOwnProperty.call(message, "sizeBytes") && (typeof message.sizeBytes === "object" ? message.sizeBytes.low || message.sizeBytes.high : message.sizeBytes !== 0))
writer.uint32(24).uint64(message.sizeBytes);
if (message.keptBy != null && message.keptBy.length)
for (let i = 0; i < message.keptBy.length; ++i)
$root.swarm.DataHolder.encode(message.keptBy[i], writer.uint32(34).fork(), _depth + 1).ldelim();
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

Dataset.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.Dataset();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.name = value;
else
delete message.name;
continue;
}
case 2: {
if (wireType !== 2)
break;
message.manifest = $root.swarm.Blob.decode(reader, reader.size(), $undefined, _depth + 1, message.manifest);
continue;
}
case 3: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.sizeBytes = value;
else
delete message.sizeBytes;
continue;
}
case 4: {
if (wireType !== 2)
break;
if (!(message.keptBy && message.keptBy.length))
message.keptBy = [];
message.keptBy.push($root.swarm.DataHolder.decode(reader, reader.size(), $undefined, _depth + 1));
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

Dataset.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.arrays || options.defaults)
object.keptBy = [];
if (options.defaults) {
object.name = "";
object.manifest = null;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.sizeBytes = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.sizeBytes = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
}
if (message.name != null && $Object.hasOwnProperty.call(message, "name"))
object.name = message.name;
if (message.manifest != null && $Object.hasOwnProperty.call(message, "manifest"))
object.manifest = $root.swarm.Blob.toObject(message.manifest, options, _depth + 1);
if (message.sizeBytes != null && $Object.hasOwnProperty.call(message, "sizeBytes"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.sizeBytes = typeof message.sizeBytes === "number" ? $BigInt(message.sizeBytes) : $util.Long.fromBits(message.sizeBytes.low >>> 0, message.sizeBytes.high >>> 0, true).toBigInt();
else if (typeof message.sizeBytes === "number")
object.sizeBytes = options.longs === $String ? $String(message.sizeBytes) : message.sizeBytes;
else
object.sizeBytes = options.longs === $String ? $util.Long.prototype.toString.call(message.sizeBytes) : options.longs === $Number ? new $util.LongBits(message.sizeBytes.low >>> 0, message.sizeBytes.high >>> 0).toNumber(true) : message.sizeBytes;
if (message.keptBy && message.keptBy.length) {
object.keptBy = $Array(message.keptBy.length);
for (let j = 0; j < message.keptBy.length; ++j)
object.keptBy[j] = $root.swarm.DataHolder.toObject(message.keptBy[j], options, _depth + 1);
}
return object;
};

Dataset.prototype.toJSON = function() {
return Dataset.toObject(this, $protobuf.util.toJSONOptions);
};

return Dataset;
})();

swarm.Versions = (function() {

const Versions = function (properties) {
this.pythons = [];
this.features = [];
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

Versions.prototype.swarm = "";
Versions.prototype.ray = "";
Versions.prototype.python = "";
Versions.prototype.arch = "";
Versions.prototype.driver = "";
Versions.prototype.cuda = "";
Versions.prototype.mixedArch = false;
Versions.prototype.hub = false;
Versions.prototype.dataFiles = "";
Versions.prototype.images = false;
Versions.prototype.libc = "";
Versions.prototype.pythons = $util.emptyArray;
Versions.prototype.features = $util.emptyArray;
Versions.prototype.sandbox = null;
Versions.prototype.lacks = null;

let $oneOfFields;

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Versions.prototype, "_sandbox", {
get: $util.oneOfGetter($oneOfFields = ["sandbox"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Versions.prototype, "_lacks", {
get: $util.oneOfGetter($oneOfFields = ["lacks"]),
set: $util.oneOfSetter($oneOfFields)
});

Versions.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.swarm != null && $Object.hasOwnProperty.call(message, "swarm") && message.swarm !== "")
writer.uint32(10).string(message.swarm);
if (message.ray != null && $Object.hasOwnProperty.call(message, "ray") && message.ray !== "")
writer.uint32(18).string(message.ray);
if (message.python != null && $Object.hasOwnProperty.call(message, "python") && message.python !== "")
writer.uint32(26).string(message.python);
if (message.arch != null && $Object.hasOwnProperty.call(message, "arch") && message.arch !== "")
writer.uint32(34).string(message.arch);
if (message.driver != null && $Object.hasOwnProperty.call(message, "driver") && message.driver !== "")
writer.uint32(42).string(message.driver);
if (message.cuda != null && $Object.hasOwnProperty.call(message, "cuda") && message.cuda !== "")
writer.uint32(50).string(message.cuda);
if (message.mixedArch != null && $Object.hasOwnProperty.call(message, "mixedArch") && message.mixedArch !== false)
writer.uint32(64).bool(message.mixedArch);
if (message.hub != null && $Object.hasOwnProperty.call(message, "hub") && message.hub !== false)
writer.uint32(72).bool(message.hub);
if (message.dataFiles != null && $Object.hasOwnProperty.call(message, "dataFiles") && message.dataFiles !== "")
writer.uint32(82).string(message.dataFiles);
if (message.images != null && $Object.hasOwnProperty.call(message, "images") && message.images !== false)
writer.uint32(88).bool(message.images);
if (message.libc != null && $Object.hasOwnProperty.call(message, "libc") && message.libc !== "")
writer.uint32(98).string(message.libc);
if (message.pythons != null && message.pythons.length)
for (let i = 0; i < message.pythons.length; ++i)
writer.uint32(106).string(message.pythons[i]);
if (message.features != null && message.features.length)
for (let i = 0; i < message.features.length; ++i)
writer.uint32(130).string(message.features[i]);
if (message.sandbox != null && $Object.hasOwnProperty.call(message, "sandbox"))
writer.uint32(858).string(message.sandbox);
if (message.lacks != null && $Object.hasOwnProperty.call(message, "lacks"))
writer.uint32(866).string(message.lacks);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

Versions.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.Versions();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.swarm = value;
else
delete message.swarm;
continue;
}
case 2: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.ray = value;
else
delete message.ray;
continue;
}
case 3: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.python = value;
else
delete message.python;
continue;
}
case 4: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.arch = value;
else
delete message.arch;
continue;
}
case 5: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.driver = value;
else
delete message.driver;
continue;
}
case 6: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.cuda = value;
else
delete message.cuda;
continue;
}
case 8: {
if (wireType !== 0)
break;
if (value = reader.bool())
message.mixedArch = value;
else
delete message.mixedArch;
continue;
}
case 9: {
if (wireType !== 0)
break;
if (value = reader.bool())
message.hub = value;
else
delete message.hub;
continue;
}
case 10: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.dataFiles = value;
else
delete message.dataFiles;
continue;
}
case 11: {
if (wireType !== 0)
break;
if (value = reader.bool())
message.images = value;
else
delete message.images;
continue;
}
case 12: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.libc = value;
else
delete message.libc;
continue;
}
case 13: {
if (wireType !== 2)
break;
if (!(message.pythons && message.pythons.length))
message.pythons = [];
message.pythons.push(reader.stringVerify());
continue;
}
case 16: {
if (wireType !== 2)
break;
if (!(message.features && message.features.length))
message.features = [];
message.features.push(reader.stringVerify());
continue;
}
case 107: {
if (wireType !== 2)
break;
message.sandbox = reader.stringVerify();
message._sandbox = "sandbox";
continue;
}
case 108: {
if (wireType !== 2)
break;
message.lacks = reader.stringVerify();
message._lacks = "lacks";
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

Versions.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.arrays || options.defaults) {
object.pythons = [];
object.features = [];
}
if (options.defaults) {
object.swarm = "";
object.ray = "";
object.python = "";
object.arch = "";
object.driver = "";
object.cuda = "";
object.mixedArch = false;
object.hub = false;
object.dataFiles = "";
object.images = false;
object.libc = "";
}
if (message.swarm != null && $Object.hasOwnProperty.call(message, "swarm"))
object.swarm = message.swarm;
if (message.ray != null && $Object.hasOwnProperty.call(message, "ray"))
object.ray = message.ray;
if (message.python != null && $Object.hasOwnProperty.call(message, "python"))
object.python = message.python;
if (message.arch != null && $Object.hasOwnProperty.call(message, "arch"))
object.arch = message.arch;
if (message.driver != null && $Object.hasOwnProperty.call(message, "driver"))
object.driver = message.driver;
if (message.cuda != null && $Object.hasOwnProperty.call(message, "cuda"))
object.cuda = message.cuda;
if (message.mixedArch != null && $Object.hasOwnProperty.call(message, "mixedArch"))
object.mixedArch = message.mixedArch;
if (message.hub != null && $Object.hasOwnProperty.call(message, "hub"))
object.hub = message.hub;
if (message.dataFiles != null && $Object.hasOwnProperty.call(message, "dataFiles"))
object.dataFiles = message.dataFiles;
if (message.images != null && $Object.hasOwnProperty.call(message, "images"))
object.images = message.images;
if (message.libc != null && $Object.hasOwnProperty.call(message, "libc"))
object.libc = message.libc;
if (message.pythons && message.pythons.length) {
object.pythons = $Array(message.pythons.length);
for (let j = 0; j < message.pythons.length; ++j)
object.pythons[j] = message.pythons[j];
}
if (message.features && message.features.length) {
object.features = $Array(message.features.length);
for (let j = 0; j < message.features.length; ++j)
object.features[j] = message.features[j];
}
if (message.sandbox != null && $Object.hasOwnProperty.call(message, "sandbox"))
object.sandbox = message.sandbox;
if (message.lacks != null && $Object.hasOwnProperty.call(message, "lacks"))
object.lacks = message.lacks;
return object;
};

Versions.prototype.toJSON = function() {
return Versions.toObject(this, $protobuf.util.toJSONOptions);
};

return Versions;
})();

swarm.ResourceAdvert = (function() {

const ResourceAdvert = function (properties) {
this.units = [];
this.addrs = [];
this.notes = {};
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

ResourceAdvert.prototype.seq = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
ResourceAdvert.prototype.name = "";
ResourceAdvert.prototype.region = "";
ResourceAdvert.prototype.units = $util.emptyArray;
ResourceAdvert.prototype.freeUnits = 0;
ResourceAdvert.prototype.diskMib = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
ResourceAdvert.prototype.priceMicroPerGpuHour = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
ResourceAdvert.prototype.versions = null;
ResourceAdvert.prototype.addrs = $util.emptyArray;
ResourceAdvert.prototype.ttlMs = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
ResourceAdvert.prototype.notes = $util.emptyObject;
ResourceAdvert.prototype.payment = null;

let $oneOfFields;

// Virtual OneOf for proto3 optional field
$Object.defineProperty(ResourceAdvert.prototype, "_payment", {
get: $util.oneOfGetter($oneOfFields = ["payment"]),
set: $util.oneOfSetter($oneOfFields)
});

ResourceAdvert.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.seq != null && $Object.hasOwnProperty.call(message, "seq") && (typeof message.seq === "object" ? message.seq.low || message.seq.high : message.seq !== 0))
writer.uint32(8).uint64(message.seq);
if (message.name != null && $Object.hasOwnProperty.call(message, "name") && message.name !== "")
writer.uint32(18).string(message.name);
if (message.region != null && $Object.hasOwnProperty.call(message, "region") && message.region !== "")
writer.uint32(26).string(message.region);
if (message.units != null && message.units.length)
for (let i = 0; i < message.units.length; ++i)
$root.swarm.UnitOffer.encode(message.units[i], writer.uint32(34).fork(), _depth + 1).ldelim();
if (message.freeUnits != null && $Object.hasOwnProperty.call(message, "freeUnits") && message.freeUnits !== 0)
writer.uint32(40).uint32(message.freeUnits);
if (message.diskMib != null && $Object.hasOwnProperty.call(message, "diskMib") && (typeof message.diskMib === "object" ? message.diskMib.low || message.diskMib.high : message.diskMib !== 0))
writer.uint32(48).uint64(message.diskMib);
if (message.priceMicroPerGpuHour != null && $Object.hasOwnProperty.call(message, "priceMicroPerGpuHour") && (typeof message.priceMicroPerGpuHour === "object" ? message.priceMicroPerGpuHour.low || message.priceMicroPerGpuHour.high : message.priceMicroPerGpuHour !== 0))
writer.uint32(56).uint64(message.priceMicroPerGpuHour);
if (message.versions != null && $Object.hasOwnProperty.call(message, "versions"))
$root.swarm.Versions.encode(message.versions, writer.uint32(66).fork(), _depth + 1).ldelim();
if (message.addrs != null && message.addrs.length)
for (let i = 0; i < message.addrs.length; ++i)
writer.uint32(74).string(message.addrs[i]);
if (message.ttlMs != null && $Object.hasOwnProperty.call(message, "ttlMs") && (typeof message.ttlMs === "object" ? message.ttlMs.low || message.ttlMs.high : message.ttlMs !== 0))
writer.uint32(80).uint64(message.ttlMs);
if (message.notes != null && $Object.hasOwnProperty.call(message, "notes"))
for (let keys = $Object.keys(message.notes), i = 0; i < keys.length; ++i)
writer.uint32(90).fork().uint32(10).string(keys[i]).uint32(18).string(message.notes[keys[i]]).ldelim();
if (message.payment != null && $Object.hasOwnProperty.call(message, "payment"))
$root.swarm.Payment.encode(message.payment, writer.uint32(962).fork(), _depth + 1).ldelim();
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

ResourceAdvert.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, key, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.ResourceAdvert();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.seq = value;
else
delete message.seq;
continue;
}
case 2: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.name = value;
else
delete message.name;
continue;
}
case 3: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.region = value;
else
delete message.region;
continue;
}
case 4: {
if (wireType !== 2)
break;
if (!(message.units && message.units.length))
message.units = [];
message.units.push($root.swarm.UnitOffer.decode(reader, reader.size(), $undefined, _depth + 1));
continue;
}
case 5: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.freeUnits = value;
else
delete message.freeUnits;
continue;
}
case 6: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.diskMib = value;
else
delete message.diskMib;
continue;
}
case 7: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.priceMicroPerGpuHour = value;
else
delete message.priceMicroPerGpuHour;
continue;
}
case 8: {
if (wireType !== 2)
break;
message.versions = $root.swarm.Versions.decode(reader, reader.size(), $undefined, _depth + 1, message.versions);
continue;
}
case 9: {
if (wireType !== 2)
break;
if (!(message.addrs && message.addrs.length))
message.addrs = [];
message.addrs.push(reader.stringVerify());
continue;
}
case 10: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.ttlMs = value;
else
delete message.ttlMs;
continue;
}
case 11: {
if (wireType !== 2)
break;
if (message.notes === $util.emptyObject)
message.notes = {};
let end2 = reader.size() + reader.pos;
if (end2 > reader.len)
throw $RangeError("index out of range");
reader.len = end2;
key = "";
value = "";
while (reader.pos < end2) {
let tag2 = reader.tag();
wireType = tag2 & 7;
switch (tag2 >>>= 3) {
case 1:
if (wireType !== 2)
break;
key = reader.stringVerify();
continue;
case 2:
if (wireType !== 2)
break;
value = reader.stringVerify();
continue;
}
reader.skipType(wireType, _depth, tag2);
}
if (reader.pos !== end2)
throw $RangeError("index out of range");
reader.len = end;
if (key === "__proto__")
$util.makeProp(message.notes, key);
message.notes[key] = value;
continue;
}
case 120: {
if (wireType !== 2)
break;
message.payment = $root.swarm.Payment.decode(reader, reader.size(), $undefined, _depth + 1, message.payment);
message._payment = "payment";
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

ResourceAdvert.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.arrays || options.defaults) {
object.units = [];
object.addrs = [];
}
if (options.objects || options.defaults)
object.notes = {};
if (options.defaults) {
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.seq = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.seq = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
object.name = "";
object.region = "";
object.freeUnits = 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.diskMib = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.diskMib = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.priceMicroPerGpuHour = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.priceMicroPerGpuHour = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
object.versions = null;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.ttlMs = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.ttlMs = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
}
if (message.seq != null && $Object.hasOwnProperty.call(message, "seq"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.seq = typeof message.seq === "number" ? $BigInt(message.seq) : $util.Long.fromBits(message.seq.low >>> 0, message.seq.high >>> 0, true).toBigInt();
else if (typeof message.seq === "number")
object.seq = options.longs === $String ? $String(message.seq) : message.seq;
else
object.seq = options.longs === $String ? $util.Long.prototype.toString.call(message.seq) : options.longs === $Number ? new $util.LongBits(message.seq.low >>> 0, message.seq.high >>> 0).toNumber(true) : message.seq;
if (message.name != null && $Object.hasOwnProperty.call(message, "name"))
object.name = message.name;
if (message.region != null && $Object.hasOwnProperty.call(message, "region"))
object.region = message.region;
if (message.units && message.units.length) {
object.units = $Array(message.units.length);
for (let j = 0; j < message.units.length; ++j)
object.units[j] = $root.swarm.UnitOffer.toObject(message.units[j], options, _depth + 1);
}
if (message.freeUnits != null && $Object.hasOwnProperty.call(message, "freeUnits"))
object.freeUnits = message.freeUnits;
if (message.diskMib != null && $Object.hasOwnProperty.call(message, "diskMib"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.diskMib = typeof message.diskMib === "number" ? $BigInt(message.diskMib) : $util.Long.fromBits(message.diskMib.low >>> 0, message.diskMib.high >>> 0, true).toBigInt();
else if (typeof message.diskMib === "number")
object.diskMib = options.longs === $String ? $String(message.diskMib) : message.diskMib;
else
object.diskMib = options.longs === $String ? $util.Long.prototype.toString.call(message.diskMib) : options.longs === $Number ? new $util.LongBits(message.diskMib.low >>> 0, message.diskMib.high >>> 0).toNumber(true) : message.diskMib;
if (message.priceMicroPerGpuHour != null && $Object.hasOwnProperty.call(message, "priceMicroPerGpuHour"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.priceMicroPerGpuHour = typeof message.priceMicroPerGpuHour === "number" ? $BigInt(message.priceMicroPerGpuHour) : $util.Long.fromBits(message.priceMicroPerGpuHour.low >>> 0, message.priceMicroPerGpuHour.high >>> 0, true).toBigInt();
else if (typeof message.priceMicroPerGpuHour === "number")
object.priceMicroPerGpuHour = options.longs === $String ? $String(message.priceMicroPerGpuHour) : message.priceMicroPerGpuHour;
else
object.priceMicroPerGpuHour = options.longs === $String ? $util.Long.prototype.toString.call(message.priceMicroPerGpuHour) : options.longs === $Number ? new $util.LongBits(message.priceMicroPerGpuHour.low >>> 0, message.priceMicroPerGpuHour.high >>> 0).toNumber(true) : message.priceMicroPerGpuHour;
if (message.versions != null && $Object.hasOwnProperty.call(message, "versions"))
object.versions = $root.swarm.Versions.toObject(message.versions, options, _depth + 1);
if (message.addrs && message.addrs.length) {
object.addrs = $Array(message.addrs.length);
for (let j = 0; j < message.addrs.length; ++j)
object.addrs[j] = message.addrs[j];
}
if (message.ttlMs != null && $Object.hasOwnProperty.call(message, "ttlMs"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.ttlMs = typeof message.ttlMs === "number" ? $BigInt(message.ttlMs) : $util.Long.fromBits(message.ttlMs.low >>> 0, message.ttlMs.high >>> 0, true).toBigInt();
else if (typeof message.ttlMs === "number")
object.ttlMs = options.longs === $String ? $String(message.ttlMs) : message.ttlMs;
else
object.ttlMs = options.longs === $String ? $util.Long.prototype.toString.call(message.ttlMs) : options.longs === $Number ? new $util.LongBits(message.ttlMs.low >>> 0, message.ttlMs.high >>> 0).toNumber(true) : message.ttlMs;
let keys2;
if (message.notes && (keys2 = $Object.keys(message.notes)).length) {
object.notes = {};
for (let j = 0; j < keys2.length; ++j) {
if (keys2[j] === "__proto__")
$util.makeProp(object.notes, keys2[j]);
object.notes[keys2[j]] = message.notes[keys2[j]];
}
}
if (message.payment != null && $Object.hasOwnProperty.call(message, "payment"))
object.payment = $root.swarm.Payment.toObject(message.payment, options, _depth + 1);
return object;
};

ResourceAdvert.prototype.toJSON = function() {
return ResourceAdvert.toObject(this, $protobuf.util.toJSONOptions);
};

return ResourceAdvert;
})();

swarm.JobOffer = (function() {

const JobOffer = function (properties) {
this.addrs = [];
this.introduceAt = [];
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

JobOffer.prototype.job = "";
JobOffer.prototype.attempt = 0;
JobOffer.prototype.name = "";
JobOffer.prototype.needs = null;
JobOffer.prototype.addrs = $util.emptyArray;
JobOffer.prototype.trace = "";
JobOffer.prototype.oneIn = 0;
JobOffer.prototype.waits = false;
JobOffer.prototype.introduceAt = $util.emptyArray;
JobOffer.prototype.asksPrice = null;
JobOffer.prototype.isInquiry = null;
JobOffer.prototype.turn = null;

let $oneOfFields;

// Virtual OneOf for proto3 optional field
$Object.defineProperty(JobOffer.prototype, "_asksPrice", {
get: $util.oneOfGetter($oneOfFields = ["asksPrice"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(JobOffer.prototype, "_isInquiry", {
get: $util.oneOfGetter($oneOfFields = ["isInquiry"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(JobOffer.prototype, "_turn", {
get: $util.oneOfGetter($oneOfFields = ["turn"]),
set: $util.oneOfSetter($oneOfFields)
});

JobOffer.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.job != null && $Object.hasOwnProperty.call(message, "job") && message.job !== "")
writer.uint32(10).string(message.job);
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt") && message.attempt !== 0)
writer.uint32(16).uint32(message.attempt);
if (message.name != null && $Object.hasOwnProperty.call(message, "name") && message.name !== "")
writer.uint32(26).string(message.name);
if (message.needs != null && $Object.hasOwnProperty.call(message, "needs"))
$root.swarm.Requirements.encode(message.needs, writer.uint32(34).fork(), _depth + 1).ldelim();
if (message.addrs != null && message.addrs.length)
for (let i = 0; i < message.addrs.length; ++i)
writer.uint32(42).string(message.addrs[i]);
if (message.trace != null && $Object.hasOwnProperty.call(message, "trace") && message.trace !== "")
writer.uint32(50).string(message.trace);
if (message.oneIn != null && $Object.hasOwnProperty.call(message, "oneIn") && message.oneIn !== 0)
writer.uint32(56).uint32(message.oneIn);
if (message.waits != null && $Object.hasOwnProperty.call(message, "waits") && message.waits !== false)
writer.uint32(64).bool(message.waits);
if (message.introduceAt != null && message.introduceAt.length)
for (let i = 0; i < message.introduceAt.length; ++i)
writer.uint32(74).string(message.introduceAt[i]);
if (message.turn != null && $Object.hasOwnProperty.call(message, "turn"))
$root.swarm.Turn.encode(message.turn, writer.uint32(242).fork(), _depth + 1).ldelim();
if (message.asksPrice != null && $Object.hasOwnProperty.call(message, "asksPrice"))
writer.uint32(1200).bool(message.asksPrice);
if (message.isInquiry != null && $Object.hasOwnProperty.call(message, "isInquiry"))
writer.uint32(1208).bool(message.isInquiry);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

JobOffer.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.JobOffer();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.job = value;
else
delete message.job;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.attempt = value;
else
delete message.attempt;
continue;
}
case 3: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.name = value;
else
delete message.name;
continue;
}
case 4: {
if (wireType !== 2)
break;
message.needs = $root.swarm.Requirements.decode(reader, reader.size(), $undefined, _depth + 1, message.needs);
continue;
}
case 5: {
if (wireType !== 2)
break;
if (!(message.addrs && message.addrs.length))
message.addrs = [];
message.addrs.push(reader.stringVerify());
continue;
}
case 6: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.trace = value;
else
delete message.trace;
continue;
}
case 7: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.oneIn = value;
else
delete message.oneIn;
continue;
}
case 8: {
if (wireType !== 0)
break;
if (value = reader.bool())
message.waits = value;
else
delete message.waits;
continue;
}
case 9: {
if (wireType !== 2)
break;
if (!(message.introduceAt && message.introduceAt.length))
message.introduceAt = [];
message.introduceAt.push(reader.stringVerify());
continue;
}
case 150: {
if (wireType !== 0)
break;
message.asksPrice = reader.bool();
message._asksPrice = "asksPrice";
continue;
}
case 151: {
if (wireType !== 0)
break;
message.isInquiry = reader.bool();
message._isInquiry = "isInquiry";
continue;
}
case 30: {
if (wireType !== 2)
break;
message.turn = $root.swarm.Turn.decode(reader, reader.size(), $undefined, _depth + 1, message.turn);
message._turn = "turn";
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

JobOffer.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.arrays || options.defaults) {
object.addrs = [];
object.introduceAt = [];
}
if (options.defaults) {
object.job = "";
object.attempt = 0;
object.name = "";
object.needs = null;
object.trace = "";
object.oneIn = 0;
object.waits = false;
}
if (message.job != null && $Object.hasOwnProperty.call(message, "job"))
object.job = message.job;
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt"))
object.attempt = message.attempt;
if (message.name != null && $Object.hasOwnProperty.call(message, "name"))
object.name = message.name;
if (message.needs != null && $Object.hasOwnProperty.call(message, "needs"))
object.needs = $root.swarm.Requirements.toObject(message.needs, options, _depth + 1);
if (message.addrs && message.addrs.length) {
object.addrs = $Array(message.addrs.length);
for (let j = 0; j < message.addrs.length; ++j)
object.addrs[j] = message.addrs[j];
}
if (message.trace != null && $Object.hasOwnProperty.call(message, "trace"))
object.trace = message.trace;
if (message.oneIn != null && $Object.hasOwnProperty.call(message, "oneIn"))
object.oneIn = message.oneIn;
if (message.waits != null && $Object.hasOwnProperty.call(message, "waits"))
object.waits = message.waits;
if (message.introduceAt && message.introduceAt.length) {
object.introduceAt = $Array(message.introduceAt.length);
for (let j = 0; j < message.introduceAt.length; ++j)
object.introduceAt[j] = message.introduceAt[j];
}
if (message.turn != null && $Object.hasOwnProperty.call(message, "turn"))
object.turn = $root.swarm.Turn.toObject(message.turn, options, _depth + 1);
if (message.asksPrice != null && $Object.hasOwnProperty.call(message, "asksPrice"))
object.asksPrice = message.asksPrice;
if (message.isInquiry != null && $Object.hasOwnProperty.call(message, "isInquiry"))
object.isInquiry = message.isInquiry;
return object;
};

JobOffer.prototype.toJSON = function() {
return JobOffer.toObject(this, $protobuf.util.toJSONOptions);
};

return JobOffer;
})();

swarm.Turn = (function() {

const Turn = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

Turn.prototype.queuedAt = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
Turn.prototype.sinceAt = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
Turn.prototype.inUse = 0;
Turn.prototype.claimInMs = null;
Turn.prototype.adds = null;

let $oneOfFields;

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Turn.prototype, "_claimInMs", {
get: $util.oneOfGetter($oneOfFields = ["claimInMs"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Turn.prototype, "_adds", {
get: $util.oneOfGetter($oneOfFields = ["adds"]),
set: $util.oneOfSetter($oneOfFields)
});

Turn.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.queuedAt != null && $Object.hasOwnProperty.call(message, "queuedAt") && (typeof message.queuedAt === "object" ? message.queuedAt.low || message.queuedAt.high : message.queuedAt !== 0))
writer.uint32(8).uint64(message.queuedAt);
if (message.sinceAt != null && $Object.hasOwnProperty.call(message, "sinceAt") && (typeof message.sinceAt === "object" ? message.sinceAt.low || message.sinceAt.high : message.sinceAt !== 0))
writer.uint32(16).uint64(message.sinceAt);
if (message.inUse != null && $Object.hasOwnProperty.call(message, "inUse") && message.inUse !== 0)
writer.uint32(24).uint32(message.inUse);
if (message.claimInMs != null && $Object.hasOwnProperty.call(message, "claimInMs"))
writer.uint32(32).uint64(message.claimInMs);
if (message.adds != null && $Object.hasOwnProperty.call(message, "adds"))
writer.uint32(48).uint32(message.adds);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

Turn.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.Turn();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.queuedAt = value;
else
delete message.queuedAt;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.sinceAt = value;
else
delete message.sinceAt;
continue;
}
case 3: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.inUse = value;
else
delete message.inUse;
continue;
}
case 4: {
if (wireType !== 0)
break;
message.claimInMs = reader.uint64();
message._claimInMs = "claimInMs";
continue;
}
case 6: {
if (wireType !== 0)
break;
message.adds = reader.uint32();
message._adds = "adds";
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

Turn.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.queuedAt = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.queuedAt = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.sinceAt = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.sinceAt = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
object.inUse = 0;
}
if (message.queuedAt != null && $Object.hasOwnProperty.call(message, "queuedAt"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.queuedAt = typeof message.queuedAt === "number" ? $BigInt(message.queuedAt) : $util.Long.fromBits(message.queuedAt.low >>> 0, message.queuedAt.high >>> 0, true).toBigInt();
else if (typeof message.queuedAt === "number")
object.queuedAt = options.longs === $String ? $String(message.queuedAt) : message.queuedAt;
else
object.queuedAt = options.longs === $String ? $util.Long.prototype.toString.call(message.queuedAt) : options.longs === $Number ? new $util.LongBits(message.queuedAt.low >>> 0, message.queuedAt.high >>> 0).toNumber(true) : message.queuedAt;
if (message.sinceAt != null && $Object.hasOwnProperty.call(message, "sinceAt"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.sinceAt = typeof message.sinceAt === "number" ? $BigInt(message.sinceAt) : $util.Long.fromBits(message.sinceAt.low >>> 0, message.sinceAt.high >>> 0, true).toBigInt();
else if (typeof message.sinceAt === "number")
object.sinceAt = options.longs === $String ? $String(message.sinceAt) : message.sinceAt;
else
object.sinceAt = options.longs === $String ? $util.Long.prototype.toString.call(message.sinceAt) : options.longs === $Number ? new $util.LongBits(message.sinceAt.low >>> 0, message.sinceAt.high >>> 0).toNumber(true) : message.sinceAt;
if (message.inUse != null && $Object.hasOwnProperty.call(message, "inUse"))
object.inUse = message.inUse;
if (message.claimInMs != null && $Object.hasOwnProperty.call(message, "claimInMs"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.claimInMs = typeof message.claimInMs === "number" ? $BigInt(message.claimInMs) : $util.Long.fromBits(message.claimInMs.low >>> 0, message.claimInMs.high >>> 0, true).toBigInt();
else if (typeof message.claimInMs === "number")
object.claimInMs = options.longs === $String ? $String(message.claimInMs) : message.claimInMs;
else
object.claimInMs = options.longs === $String ? $util.Long.prototype.toString.call(message.claimInMs) : options.longs === $Number ? new $util.LongBits(message.claimInMs.low >>> 0, message.claimInMs.high >>> 0).toNumber(true) : message.claimInMs;
if (message.adds != null && $Object.hasOwnProperty.call(message, "adds"))
object.adds = message.adds;
return object;
};

Turn.prototype.toJSON = function() {
return Turn.toObject(this, $protobuf.util.toJSONOptions);
};

return Turn;
})();

swarm.GpusInUse = (function() {

const GpusInUse = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

GpusInUse.prototype.gpus = 0;

GpusInUse.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.gpus != null && $Object.hasOwnProperty.call(message, "gpus") && message.gpus !== 0)
writer.uint32(8).uint32(message.gpus);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

GpusInUse.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.GpusInUse();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.gpus = value;
else
delete message.gpus;
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

GpusInUse.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults)
object.gpus = 0;
if (message.gpus != null && $Object.hasOwnProperty.call(message, "gpus"))
object.gpus = message.gpus;
return object;
};

GpusInUse.prototype.toJSON = function() {
return GpusInUse.toObject(this, $protobuf.util.toJSONOptions);
};

return GpusInUse;
})();

swarm.HeldVolume = (function() {

const HeldVolume = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

HeldVolume.prototype.name = "";
HeldVolume.prototype.sizeBytes = $util.Long ? $util.Long.fromBits(0,0,true) : 0;

HeldVolume.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.name != null && $Object.hasOwnProperty.call(message, "name") && message.name !== "")
writer.uint32(10).string(message.name);
if (message.sizeBytes != null && $Object.hasOwnProperty.call(message, "sizeBytes") && (typeof message.sizeBytes === "object" ? message.sizeBytes.low || message.sizeBytes.high : message.sizeBytes !== 0))
writer.uint32(16).uint64(message.sizeBytes);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

HeldVolume.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.HeldVolume();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.name = value;
else
delete message.name;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.sizeBytes = value;
else
delete message.sizeBytes;
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

HeldVolume.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
object.name = "";
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.sizeBytes = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.sizeBytes = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
}
if (message.name != null && $Object.hasOwnProperty.call(message, "name"))
object.name = message.name;
if (message.sizeBytes != null && $Object.hasOwnProperty.call(message, "sizeBytes"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.sizeBytes = typeof message.sizeBytes === "number" ? $BigInt(message.sizeBytes) : $util.Long.fromBits(message.sizeBytes.low >>> 0, message.sizeBytes.high >>> 0, true).toBigInt();
else if (typeof message.sizeBytes === "number")
object.sizeBytes = options.longs === $String ? $String(message.sizeBytes) : message.sizeBytes;
else
object.sizeBytes = options.longs === $String ? $util.Long.prototype.toString.call(message.sizeBytes) : options.longs === $Number ? new $util.LongBits(message.sizeBytes.low >>> 0, message.sizeBytes.high >>> 0).toNumber(true) : message.sizeBytes;
return object;
};

HeldVolume.prototype.toJSON = function() {
return HeldVolume.toObject(this, $protobuf.util.toJSONOptions);
};

return HeldVolume;
})();

swarm.AbsencePolicy = (function() {

const AbsencePolicy = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

AbsencePolicy.prototype.knowsRequester = false;
AbsencePolicy.prototype.maxMs = $util.Long ? $util.Long.fromBits(0,0,true) : 0;

AbsencePolicy.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.knowsRequester != null && $Object.hasOwnProperty.call(message, "knowsRequester") && message.knowsRequester !== false)
writer.uint32(8).bool(message.knowsRequester);
if (message.maxMs != null && $Object.hasOwnProperty.call(message, "maxMs") && (typeof message.maxMs === "object" ? message.maxMs.low || message.maxMs.high : message.maxMs !== 0))
writer.uint32(16).uint64(message.maxMs);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

AbsencePolicy.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.AbsencePolicy();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 0)
break;
if (value = reader.bool())
message.knowsRequester = value;
else
delete message.knowsRequester;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.maxMs = value;
else
delete message.maxMs;
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

AbsencePolicy.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
object.knowsRequester = false;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.maxMs = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.maxMs = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
}
if (message.knowsRequester != null && $Object.hasOwnProperty.call(message, "knowsRequester"))
object.knowsRequester = message.knowsRequester;
if (message.maxMs != null && $Object.hasOwnProperty.call(message, "maxMs"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.maxMs = typeof message.maxMs === "number" ? $BigInt(message.maxMs) : $util.Long.fromBits(message.maxMs.low >>> 0, message.maxMs.high >>> 0, true).toBigInt();
else if (typeof message.maxMs === "number")
object.maxMs = options.longs === $String ? $String(message.maxMs) : message.maxMs;
else
object.maxMs = options.longs === $String ? $util.Long.prototype.toString.call(message.maxMs) : options.longs === $Number ? new $util.LongBits(message.maxMs.low >>> 0, message.maxMs.high >>> 0).toNumber(true) : message.maxMs;
return object;
};

AbsencePolicy.prototype.toJSON = function() {
return AbsencePolicy.toObject(this, $protobuf.util.toJSONOptions);
};

return AbsencePolicy;
})();

swarm.GpuCount = (function() {

const GpuCount = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

GpuCount.prototype.count = 0;
GpuCount.prototype.isFree = false;
GpuCount.prototype.startsInMs = null;

let $oneOfFields;

// Virtual OneOf for proto3 optional field
$Object.defineProperty(GpuCount.prototype, "_startsInMs", {
get: $util.oneOfGetter($oneOfFields = ["startsInMs"]),
set: $util.oneOfSetter($oneOfFields)
});

GpuCount.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.count != null && $Object.hasOwnProperty.call(message, "count") && message.count !== 0)
writer.uint32(8).uint32(message.count);
if (message.isFree != null && $Object.hasOwnProperty.call(message, "isFree") && message.isFree !== false)
writer.uint32(16).bool(message.isFree);
if (message.startsInMs != null && $Object.hasOwnProperty.call(message, "startsInMs"))
writer.uint32(24).uint64(message.startsInMs);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

GpuCount.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.GpuCount();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.count = value;
else
delete message.count;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (value = reader.bool())
message.isFree = value;
else
delete message.isFree;
continue;
}
case 3: {
if (wireType !== 0)
break;
message.startsInMs = reader.uint64();
message._startsInMs = "startsInMs";
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

GpuCount.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
object.count = 0;
object.isFree = false;
}
if (message.count != null && $Object.hasOwnProperty.call(message, "count"))
object.count = message.count;
if (message.isFree != null && $Object.hasOwnProperty.call(message, "isFree"))
object.isFree = message.isFree;
if (message.startsInMs != null && $Object.hasOwnProperty.call(message, "startsInMs"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.startsInMs = typeof message.startsInMs === "number" ? $BigInt(message.startsInMs) : $util.Long.fromBits(message.startsInMs.low >>> 0, message.startsInMs.high >>> 0, true).toBigInt();
else if (typeof message.startsInMs === "number")
object.startsInMs = options.longs === $String ? $String(message.startsInMs) : message.startsInMs;
else
object.startsInMs = options.longs === $String ? $util.Long.prototype.toString.call(message.startsInMs) : options.longs === $Number ? new $util.LongBits(message.startsInMs.low >>> 0, message.startsInMs.high >>> 0).toNumber(true) : message.startsInMs;
return object;
};

GpuCount.prototype.toJSON = function() {
return GpuCount.toObject(this, $protobuf.util.toJSONOptions);
};

return GpuCount;
})();

swarm.Queued = (function() {

const Queued = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

Queued.prototype.line = null;
Queued.prototype.queue = null;

let $oneOfFields;

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Queued.prototype, "_line", {
get: $util.oneOfGetter($oneOfFields = ["line"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Queued.prototype, "_queue", {
get: $util.oneOfGetter($oneOfFields = ["queue"]),
set: $util.oneOfSetter($oneOfFields)
});

Queued.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.line != null && $Object.hasOwnProperty.call(message, "line"))
writer.uint32(8).uint32(message.line);
if (message.queue != null && $Object.hasOwnProperty.call(message, "queue"))
$root.swarm.QueuePlace.encode(message.queue, writer.uint32(18).fork(), _depth + 1).ldelim();
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

Queued.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.Queued();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 0)
break;
message.line = reader.uint32();
message._line = "line";
continue;
}
case 2: {
if (wireType !== 2)
break;
message.queue = $root.swarm.QueuePlace.decode(reader, reader.size(), $undefined, _depth + 1, message.queue);
message._queue = "queue";
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

Queued.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (message.line != null && $Object.hasOwnProperty.call(message, "line"))
object.line = message.line;
if (message.queue != null && $Object.hasOwnProperty.call(message, "queue"))
object.queue = $root.swarm.QueuePlace.toObject(message.queue, options, _depth + 1);
return object;
};

Queued.prototype.toJSON = function() {
return Queued.toObject(this, $protobuf.util.toJSONOptions);
};

return Queued;
})();

swarm.Bid = (function() {

const Bid = function (properties) {
this.units = [];
this.addrs = [];
this.speeds = [];
this.volumes = [];
this.gpuCounts = [];
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

Bid.prototype.job = "";
Bid.prototype.attempt = 0;
Bid.prototype.units = $util.emptyArray;
Bid.prototype.priceMicroPerGpuHour = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
Bid.prototype.startWaitMs = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
Bid.prototype.transferBytesPerSecond = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
Bid.prototype.validMs = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
Bid.prototype.name = "";
Bid.prototype.region = "";
Bid.prototype.versions = null;
Bid.prototype.addrs = $util.emptyArray;
Bid.prototype.udp = "";
Bid.prototype.relays = 0;
Bid.prototype.speeds = $util.emptyArray;
Bid.prototype.imageBytes = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
Bid.prototype.volumes = $util.emptyArray;
Bid.prototype.heldArchiveBytes = null;
Bid.prototype.dataRoomMib = null;
Bid.prototype.largerGpuBusy = null;
Bid.prototype.gpusLeft = null;
Bid.prototype.gpuCounts = $util.emptyArray;
Bid.prototype.queued = null;
Bid.prototype.absence = null;
Bid.prototype.payment = null;

let $oneOfFields;

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Bid.prototype, "_heldArchiveBytes", {
get: $util.oneOfGetter($oneOfFields = ["heldArchiveBytes"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Bid.prototype, "_dataRoomMib", {
get: $util.oneOfGetter($oneOfFields = ["dataRoomMib"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Bid.prototype, "_largerGpuBusy", {
get: $util.oneOfGetter($oneOfFields = ["largerGpuBusy"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Bid.prototype, "_gpusLeft", {
get: $util.oneOfGetter($oneOfFields = ["gpusLeft"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Bid.prototype, "_queued", {
get: $util.oneOfGetter($oneOfFields = ["queued"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Bid.prototype, "_absence", {
get: $util.oneOfGetter($oneOfFields = ["absence"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Bid.prototype, "_payment", {
get: $util.oneOfGetter($oneOfFields = ["payment"]),
set: $util.oneOfSetter($oneOfFields)
});

Bid.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.job != null && $Object.hasOwnProperty.call(message, "job") && message.job !== "")
writer.uint32(10).string(message.job);
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt") && message.attempt !== 0)
writer.uint32(16).uint32(message.attempt);
if (message.units != null && message.units.length)
for (let i = 0; i < message.units.length; ++i)
$root.swarm.UnitOffer.encode(message.units[i], writer.uint32(26).fork(), _depth + 1).ldelim();
if (message.priceMicroPerGpuHour != null && $Object.hasOwnProperty.call(message, "priceMicroPerGpuHour") && (typeof message.priceMicroPerGpuHour === "object" ? message.priceMicroPerGpuHour.low || message.priceMicroPerGpuHour.high : message.priceMicroPerGpuHour !== 0))
writer.uint32(32).uint64(message.priceMicroPerGpuHour);
if (message.startWaitMs != null && $Object.hasOwnProperty.call(message, "startWaitMs") && (typeof message.startWaitMs === "object" ? message.startWaitMs.low || message.startWaitMs.high : message.startWaitMs !== 0))
writer.uint32(40).uint64(message.startWaitMs);
if (message.transferBytesPerSecond != null && $Object.hasOwnProperty.call(message, "transferBytesPerSecond") && (typeof message.transferBytesPerSecond === "object" ? message.transferBytesPerSecond.low || message.transferBytesPerSecond.high : message.transferBytesPerSecond !== 0))
writer.uint32(48).uint64(message.transferBytesPerSecond);
if (message.validMs != null && $Object.hasOwnProperty.call(message, "validMs") && (typeof message.validMs === "object" ? message.validMs.low || message.validMs.high : message.validMs !== 0))
writer.uint32(56).uint64(message.validMs);
if (message.name != null && $Object.hasOwnProperty.call(message, "name") && message.name !== "")
writer.uint32(66).string(message.name);
if (message.region != null && $Object.hasOwnProperty.call(message, "region") && message.region !== "")
writer.uint32(74).string(message.region);
if (message.versions != null && $Object.hasOwnProperty.call(message, "versions"))
$root.swarm.Versions.encode(message.versions, writer.uint32(82).fork(), _depth + 1).ldelim();
if (message.addrs != null && message.addrs.length)
for (let i = 0; i < message.addrs.length; ++i)
writer.uint32(90).string(message.addrs[i]);
if (message.udp != null && $Object.hasOwnProperty.call(message, "udp") && message.udp !== "")
writer.uint32(98).string(message.udp);
if (message.relays != null && $Object.hasOwnProperty.call(message, "relays") && message.relays !== 0)
writer.uint32(104).uint32(message.relays);
if (message.speeds != null && message.speeds.length)
for (let i = 0; i < message.speeds.length; ++i)
writer.uint32(114).bytes(message.speeds[i]);
if (message.imageBytes != null && $Object.hasOwnProperty.call(message, "imageBytes") && (typeof message.imageBytes === "object" ? message.imageBytes.low || message.imageBytes.high : message.imageBytes !== 0))
writer.uint32(120).uint64(message.imageBytes);
if (message.gpusLeft != null && $Object.hasOwnProperty.call(message, "gpusLeft"))
writer.uint32(128).uint32(message.gpusLeft);
if (message.gpuCounts != null && message.gpuCounts.length)
for (let i = 0; i < message.gpuCounts.length; ++i)
$root.swarm.GpuCount.encode(message.gpuCounts[i], writer.uint32(138).fork(), _depth + 1).ldelim();
if (message.queued != null && $Object.hasOwnProperty.call(message, "queued"))
$root.swarm.Queued.encode(message.queued, writer.uint32(146).fork(), _depth + 1).ldelim();
if (message.heldArchiveBytes != null && $Object.hasOwnProperty.call(message, "heldArchiveBytes"))
writer.uint32(560).uint64(message.heldArchiveBytes);
if (message.volumes != null && message.volumes.length)
for (let i = 0; i < message.volumes.length; ++i)
$root.swarm.HeldVolume.encode(message.volumes[i], writer.uint32(602).fork(), _depth + 1).ldelim();
if (message.dataRoomMib != null && $Object.hasOwnProperty.call(message, "dataRoomMib"))
writer.uint32(880).uint64(message.dataRoomMib);
if (message.largerGpuBusy != null && $Object.hasOwnProperty.call(message, "largerGpuBusy"))
writer.uint32(888).bool(message.largerGpuBusy);
if (message.payment != null && $Object.hasOwnProperty.call(message, "payment"))
$root.swarm.Payment.encode(message.payment, writer.uint32(962).fork(), _depth + 1).ldelim();
if (message.absence != null && $Object.hasOwnProperty.call(message, "absence"))
$root.swarm.AbsencePolicy.encode(message.absence, writer.uint32(1082).fork(), _depth + 1).ldelim();
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

Bid.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.Bid();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.job = value;
else
delete message.job;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.attempt = value;
else
delete message.attempt;
continue;
}
case 3: {
if (wireType !== 2)
break;
if (!(message.units && message.units.length))
message.units = [];
message.units.push($root.swarm.UnitOffer.decode(reader, reader.size(), $undefined, _depth + 1));
continue;
}
case 4: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.priceMicroPerGpuHour = value;
else
delete message.priceMicroPerGpuHour;
continue;
}
case 5: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.startWaitMs = value;
else
delete message.startWaitMs;
continue;
}
case 6: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.transferBytesPerSecond = value;
else
delete message.transferBytesPerSecond;
continue;
}
case 7: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.validMs = value;
else
delete message.validMs;
continue;
}
case 8: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.name = value;
else
delete message.name;
continue;
}
case 9: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.region = value;
else
delete message.region;
continue;
}
case 10: {
if (wireType !== 2)
break;
message.versions = $root.swarm.Versions.decode(reader, reader.size(), $undefined, _depth + 1, message.versions);
continue;
}
case 11: {
if (wireType !== 2)
break;
if (!(message.addrs && message.addrs.length))
message.addrs = [];
message.addrs.push(reader.stringVerify());
continue;
}
case 12: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.udp = value;
else
delete message.udp;
continue;
}
case 13: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.relays = value;
else
delete message.relays;
continue;
}
case 14: {
if (wireType !== 2)
break;
if (!(message.speeds && message.speeds.length))
message.speeds = [];
message.speeds.push(reader.bytes());
continue;
}
case 15: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.imageBytes = value;
else
delete message.imageBytes;
continue;
}
case 75: {
if (wireType !== 2)
break;
if (!(message.volumes && message.volumes.length))
message.volumes = [];
message.volumes.push($root.swarm.HeldVolume.decode(reader, reader.size(), $undefined, _depth + 1));
continue;
}
case 70: {
if (wireType !== 0)
break;
message.heldArchiveBytes = reader.uint64();
message._heldArchiveBytes = "heldArchiveBytes";
continue;
}
case 110: {
if (wireType !== 0)
break;
message.dataRoomMib = reader.uint64();
message._dataRoomMib = "dataRoomMib";
continue;
}
case 111: {
if (wireType !== 0)
break;
message.largerGpuBusy = reader.bool();
message._largerGpuBusy = "largerGpuBusy";
continue;
}
case 16: {
if (wireType !== 0)
break;
message.gpusLeft = reader.uint32();
message._gpusLeft = "gpusLeft";
continue;
}
case 17: {
if (wireType !== 2)
break;
if (!(message.gpuCounts && message.gpuCounts.length))
message.gpuCounts = [];
message.gpuCounts.push($root.swarm.GpuCount.decode(reader, reader.size(), $undefined, _depth + 1));
continue;
}
case 18: {
if (wireType !== 2)
break;
message.queued = $root.swarm.Queued.decode(reader, reader.size(), $undefined, _depth + 1, message.queued);
message._queued = "queued";
continue;
}
case 135: {
if (wireType !== 2)
break;
message.absence = $root.swarm.AbsencePolicy.decode(reader, reader.size(), $undefined, _depth + 1, message.absence);
message._absence = "absence";
continue;
}
case 120: {
if (wireType !== 2)
break;
message.payment = $root.swarm.Payment.decode(reader, reader.size(), $undefined, _depth + 1, message.payment);
message._payment = "payment";
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

Bid.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.arrays || options.defaults) {
object.units = [];
object.addrs = [];
object.speeds = [];
object.gpuCounts = [];
object.volumes = [];
}
if (options.defaults) {
object.job = "";
object.attempt = 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.priceMicroPerGpuHour = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.priceMicroPerGpuHour = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.startWaitMs = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.startWaitMs = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.transferBytesPerSecond = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.transferBytesPerSecond = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.validMs = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.validMs = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
object.name = "";
object.region = "";
object.versions = null;
object.udp = "";
object.relays = 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.imageBytes = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.imageBytes = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
}
if (message.job != null && $Object.hasOwnProperty.call(message, "job"))
object.job = message.job;
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt"))
object.attempt = message.attempt;
if (message.units && message.units.length) {
object.units = $Array(message.units.length);
for (let j = 0; j < message.units.length; ++j)
object.units[j] = $root.swarm.UnitOffer.toObject(message.units[j], options, _depth + 1);
}
if (message.priceMicroPerGpuHour != null && $Object.hasOwnProperty.call(message, "priceMicroPerGpuHour"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.priceMicroPerGpuHour = typeof message.priceMicroPerGpuHour === "number" ? $BigInt(message.priceMicroPerGpuHour) : $util.Long.fromBits(message.priceMicroPerGpuHour.low >>> 0, message.priceMicroPerGpuHour.high >>> 0, true).toBigInt();
else if (typeof message.priceMicroPerGpuHour === "number")
object.priceMicroPerGpuHour = options.longs === $String ? $String(message.priceMicroPerGpuHour) : message.priceMicroPerGpuHour;
else
object.priceMicroPerGpuHour = options.longs === $String ? $util.Long.prototype.toString.call(message.priceMicroPerGpuHour) : options.longs === $Number ? new $util.LongBits(message.priceMicroPerGpuHour.low >>> 0, message.priceMicroPerGpuHour.high >>> 0).toNumber(true) : message.priceMicroPerGpuHour;
if (message.startWaitMs != null && $Object.hasOwnProperty.call(message, "startWaitMs"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.startWaitMs = typeof message.startWaitMs === "number" ? $BigInt(message.startWaitMs) : $util.Long.fromBits(message.startWaitMs.low >>> 0, message.startWaitMs.high >>> 0, true).toBigInt();
else if (typeof message.startWaitMs === "number")
object.startWaitMs = options.longs === $String ? $String(message.startWaitMs) : message.startWaitMs;
else
object.startWaitMs = options.longs === $String ? $util.Long.prototype.toString.call(message.startWaitMs) : options.longs === $Number ? new $util.LongBits(message.startWaitMs.low >>> 0, message.startWaitMs.high >>> 0).toNumber(true) : message.startWaitMs;
if (message.transferBytesPerSecond != null && $Object.hasOwnProperty.call(message, "transferBytesPerSecond"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.transferBytesPerSecond = typeof message.transferBytesPerSecond === "number" ? $BigInt(message.transferBytesPerSecond) : $util.Long.fromBits(message.transferBytesPerSecond.low >>> 0, message.transferBytesPerSecond.high >>> 0, true).toBigInt();
else if (typeof message.transferBytesPerSecond === "number")
object.transferBytesPerSecond = options.longs === $String ? $String(message.transferBytesPerSecond) : message.transferBytesPerSecond;
else
object.transferBytesPerSecond = options.longs === $String ? $util.Long.prototype.toString.call(message.transferBytesPerSecond) : options.longs === $Number ? new $util.LongBits(message.transferBytesPerSecond.low >>> 0, message.transferBytesPerSecond.high >>> 0).toNumber(true) : message.transferBytesPerSecond;
if (message.validMs != null && $Object.hasOwnProperty.call(message, "validMs"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.validMs = typeof message.validMs === "number" ? $BigInt(message.validMs) : $util.Long.fromBits(message.validMs.low >>> 0, message.validMs.high >>> 0, true).toBigInt();
else if (typeof message.validMs === "number")
object.validMs = options.longs === $String ? $String(message.validMs) : message.validMs;
else
object.validMs = options.longs === $String ? $util.Long.prototype.toString.call(message.validMs) : options.longs === $Number ? new $util.LongBits(message.validMs.low >>> 0, message.validMs.high >>> 0).toNumber(true) : message.validMs;
if (message.name != null && $Object.hasOwnProperty.call(message, "name"))
object.name = message.name;
if (message.region != null && $Object.hasOwnProperty.call(message, "region"))
object.region = message.region;
if (message.versions != null && $Object.hasOwnProperty.call(message, "versions"))
object.versions = $root.swarm.Versions.toObject(message.versions, options, _depth + 1);
if (message.addrs && message.addrs.length) {
object.addrs = $Array(message.addrs.length);
for (let j = 0; j < message.addrs.length; ++j)
object.addrs[j] = message.addrs[j];
}
if (message.udp != null && $Object.hasOwnProperty.call(message, "udp"))
object.udp = message.udp;
if (message.relays != null && $Object.hasOwnProperty.call(message, "relays"))
object.relays = message.relays;
if (message.speeds && message.speeds.length) {
object.speeds = $Array(message.speeds.length);
for (let j = 0; j < message.speeds.length; ++j)
object.speeds[j] = options.bytes === $String ? $util.base64.encode(message.speeds[j], 0, message.speeds[j].length) : options.bytes === $Array ? $Array.prototype.slice.call(message.speeds[j]) : message.speeds[j];
}
if (message.imageBytes != null && $Object.hasOwnProperty.call(message, "imageBytes"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.imageBytes = typeof message.imageBytes === "number" ? $BigInt(message.imageBytes) : $util.Long.fromBits(message.imageBytes.low >>> 0, message.imageBytes.high >>> 0, true).toBigInt();
else if (typeof message.imageBytes === "number")
object.imageBytes = options.longs === $String ? $String(message.imageBytes) : message.imageBytes;
else
object.imageBytes = options.longs === $String ? $util.Long.prototype.toString.call(message.imageBytes) : options.longs === $Number ? new $util.LongBits(message.imageBytes.low >>> 0, message.imageBytes.high >>> 0).toNumber(true) : message.imageBytes;
if (message.gpusLeft != null && $Object.hasOwnProperty.call(message, "gpusLeft"))
object.gpusLeft = message.gpusLeft;
if (message.gpuCounts && message.gpuCounts.length) {
object.gpuCounts = $Array(message.gpuCounts.length);
for (let j = 0; j < message.gpuCounts.length; ++j)
object.gpuCounts[j] = $root.swarm.GpuCount.toObject(message.gpuCounts[j], options, _depth + 1);
}
if (message.queued != null && $Object.hasOwnProperty.call(message, "queued"))
object.queued = $root.swarm.Queued.toObject(message.queued, options, _depth + 1);
if (message.heldArchiveBytes != null && $Object.hasOwnProperty.call(message, "heldArchiveBytes"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.heldArchiveBytes = typeof message.heldArchiveBytes === "number" ? $BigInt(message.heldArchiveBytes) : $util.Long.fromBits(message.heldArchiveBytes.low >>> 0, message.heldArchiveBytes.high >>> 0, true).toBigInt();
else if (typeof message.heldArchiveBytes === "number")
object.heldArchiveBytes = options.longs === $String ? $String(message.heldArchiveBytes) : message.heldArchiveBytes;
else
object.heldArchiveBytes = options.longs === $String ? $util.Long.prototype.toString.call(message.heldArchiveBytes) : options.longs === $Number ? new $util.LongBits(message.heldArchiveBytes.low >>> 0, message.heldArchiveBytes.high >>> 0).toNumber(true) : message.heldArchiveBytes;
if (message.volumes && message.volumes.length) {
object.volumes = $Array(message.volumes.length);
for (let j = 0; j < message.volumes.length; ++j)
object.volumes[j] = $root.swarm.HeldVolume.toObject(message.volumes[j], options, _depth + 1);
}
if (message.dataRoomMib != null && $Object.hasOwnProperty.call(message, "dataRoomMib"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.dataRoomMib = typeof message.dataRoomMib === "number" ? $BigInt(message.dataRoomMib) : $util.Long.fromBits(message.dataRoomMib.low >>> 0, message.dataRoomMib.high >>> 0, true).toBigInt();
else if (typeof message.dataRoomMib === "number")
object.dataRoomMib = options.longs === $String ? $String(message.dataRoomMib) : message.dataRoomMib;
else
object.dataRoomMib = options.longs === $String ? $util.Long.prototype.toString.call(message.dataRoomMib) : options.longs === $Number ? new $util.LongBits(message.dataRoomMib.low >>> 0, message.dataRoomMib.high >>> 0).toNumber(true) : message.dataRoomMib;
if (message.largerGpuBusy != null && $Object.hasOwnProperty.call(message, "largerGpuBusy"))
object.largerGpuBusy = message.largerGpuBusy;
if (message.payment != null && $Object.hasOwnProperty.call(message, "payment"))
object.payment = $root.swarm.Payment.toObject(message.payment, options, _depth + 1);
if (message.absence != null && $Object.hasOwnProperty.call(message, "absence"))
object.absence = $root.swarm.AbsencePolicy.toObject(message.absence, options, _depth + 1);
return object;
};

Bid.prototype.toJSON = function() {
return Bid.toObject(this, $protobuf.util.toJSONOptions);
};

return Bid;
})();

swarm.PoolStatus = (function() {

const PoolStatus = function (properties) {
this.idle = [];
this.busy = [];
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

PoolStatus.prototype.job = "";
PoolStatus.prototype.attempt = 0;
PoolStatus.prototype.idle = $util.emptyArray;
PoolStatus.prototype.busy = $util.emptyArray;
PoolStatus.prototype.room = 0;
PoolStatus.prototype.expectedMs = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
PoolStatus.prototype.timeoutMs = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
PoolStatus.prototype.pending = "";
PoolStatus.prototype.problem = "";
PoolStatus.prototype.price = null;

let $oneOfFields;

// Virtual OneOf for proto3 optional field
$Object.defineProperty(PoolStatus.prototype, "_price", {
get: $util.oneOfGetter($oneOfFields = ["price"]),
set: $util.oneOfSetter($oneOfFields)
});

PoolStatus.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.job != null && $Object.hasOwnProperty.call(message, "job") && message.job !== "")
writer.uint32(10).string(message.job);
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt") && message.attempt !== 0)
writer.uint32(16).uint32(message.attempt);
if (message.idle != null && message.idle.length)
for (let i = 0; i < message.idle.length; ++i)
writer.uint32(26).string(message.idle[i]);
if (message.busy != null && message.busy.length)
for (let i = 0; i < message.busy.length; ++i)
writer.uint32(34).string(message.busy[i]);
if (message.room != null && $Object.hasOwnProperty.call(message, "room") && message.room !== 0)
writer.uint32(40).uint32(message.room);
if (message.expectedMs != null && $Object.hasOwnProperty.call(message, "expectedMs") && (typeof message.expectedMs === "object" ? message.expectedMs.low || message.expectedMs.high : message.expectedMs !== 0))
writer.uint32(48).uint64(message.expectedMs);
if (message.timeoutMs != null && $Object.hasOwnProperty.call(message, "timeoutMs") && (typeof message.timeoutMs === "object" ? message.timeoutMs.low || message.timeoutMs.high : message.timeoutMs !== 0))
writer.uint32(56).uint64(message.timeoutMs);
if (message.pending != null && $Object.hasOwnProperty.call(message, "pending") && message.pending !== "")
writer.uint32(66).string(message.pending);
if (message.problem != null && $Object.hasOwnProperty.call(message, "problem") && message.problem !== "")
writer.uint32(74).string(message.problem);
if (message.price != null && $Object.hasOwnProperty.call(message, "price"))
$root.swarm.Price.encode(message.price, writer.uint32(1202).fork(), _depth + 1).ldelim();
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

PoolStatus.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.PoolStatus();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.job = value;
else
delete message.job;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.attempt = value;
else
delete message.attempt;
continue;
}
case 3: {
if (wireType !== 2)
break;
if (!(message.idle && message.idle.length))
message.idle = [];
message.idle.push(reader.stringVerify());
continue;
}
case 4: {
if (wireType !== 2)
break;
if (!(message.busy && message.busy.length))
message.busy = [];
message.busy.push(reader.stringVerify());
continue;
}
case 5: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.room = value;
else
delete message.room;
continue;
}
case 6: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.expectedMs = value;
else
delete message.expectedMs;
continue;
}
case 7: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.timeoutMs = value;
else
delete message.timeoutMs;
continue;
}
case 8: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.pending = value;
else
delete message.pending;
continue;
}
case 9: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.problem = value;
else
delete message.problem;
continue;
}
case 150: {
if (wireType !== 2)
break;
message.price = $root.swarm.Price.decode(reader, reader.size(), $undefined, _depth + 1, message.price);
message._price = "price";
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

PoolStatus.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.arrays || options.defaults) {
object.idle = [];
object.busy = [];
}
if (options.defaults) {
object.job = "";
object.attempt = 0;
object.room = 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.expectedMs = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.expectedMs = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.timeoutMs = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.timeoutMs = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
object.pending = "";
object.problem = "";
}
if (message.job != null && $Object.hasOwnProperty.call(message, "job"))
object.job = message.job;
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt"))
object.attempt = message.attempt;
if (message.idle && message.idle.length) {
object.idle = $Array(message.idle.length);
for (let j = 0; j < message.idle.length; ++j)
object.idle[j] = message.idle[j];
}
if (message.busy && message.busy.length) {
object.busy = $Array(message.busy.length);
for (let j = 0; j < message.busy.length; ++j)
object.busy[j] = message.busy[j];
}
if (message.room != null && $Object.hasOwnProperty.call(message, "room"))
object.room = message.room;
if (message.expectedMs != null && $Object.hasOwnProperty.call(message, "expectedMs"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.expectedMs = typeof message.expectedMs === "number" ? $BigInt(message.expectedMs) : $util.Long.fromBits(message.expectedMs.low >>> 0, message.expectedMs.high >>> 0, true).toBigInt();
else if (typeof message.expectedMs === "number")
object.expectedMs = options.longs === $String ? $String(message.expectedMs) : message.expectedMs;
else
object.expectedMs = options.longs === $String ? $util.Long.prototype.toString.call(message.expectedMs) : options.longs === $Number ? new $util.LongBits(message.expectedMs.low >>> 0, message.expectedMs.high >>> 0).toNumber(true) : message.expectedMs;
if (message.timeoutMs != null && $Object.hasOwnProperty.call(message, "timeoutMs"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.timeoutMs = typeof message.timeoutMs === "number" ? $BigInt(message.timeoutMs) : $util.Long.fromBits(message.timeoutMs.low >>> 0, message.timeoutMs.high >>> 0, true).toBigInt();
else if (typeof message.timeoutMs === "number")
object.timeoutMs = options.longs === $String ? $String(message.timeoutMs) : message.timeoutMs;
else
object.timeoutMs = options.longs === $String ? $util.Long.prototype.toString.call(message.timeoutMs) : options.longs === $Number ? new $util.LongBits(message.timeoutMs.low >>> 0, message.timeoutMs.high >>> 0).toNumber(true) : message.timeoutMs;
if (message.pending != null && $Object.hasOwnProperty.call(message, "pending"))
object.pending = message.pending;
if (message.problem != null && $Object.hasOwnProperty.call(message, "problem"))
object.problem = message.problem;
if (message.price != null && $Object.hasOwnProperty.call(message, "price"))
object.price = $root.swarm.Price.toObject(message.price, options, _depth + 1);
return object;
};

PoolStatus.prototype.toJSON = function() {
return PoolStatus.toObject(this, $protobuf.util.toJSONOptions);
};

return PoolStatus;
})();

swarm.PoolDemand = (function() {

const PoolDemand = function (properties) {
this.expiring = [];
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

PoolDemand.prototype.job = "";
PoolDemand.prototype.attempt = 0;
PoolDemand.prototype.trace = "";
PoolDemand.prototype.needs = null;
PoolDemand.prototype.providers = 0;
PoolDemand.prototype.expiring = $util.emptyArray;

PoolDemand.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.job != null && $Object.hasOwnProperty.call(message, "job") && message.job !== "")
writer.uint32(10).string(message.job);
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt") && message.attempt !== 0)
writer.uint32(16).uint32(message.attempt);
if (message.trace != null && $Object.hasOwnProperty.call(message, "trace") && message.trace !== "")
writer.uint32(26).string(message.trace);
if (message.needs != null && $Object.hasOwnProperty.call(message, "needs"))
$root.swarm.Requirements.encode(message.needs, writer.uint32(34).fork(), _depth + 1).ldelim();
if (message.providers != null && $Object.hasOwnProperty.call(message, "providers") && message.providers !== 0)
writer.uint32(40).uint32(message.providers);
if (message.expiring != null && message.expiring.length)
for (let i = 0; i < message.expiring.length; ++i)
writer.uint32(50).string(message.expiring[i]);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

PoolDemand.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.PoolDemand();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.job = value;
else
delete message.job;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.attempt = value;
else
delete message.attempt;
continue;
}
case 3: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.trace = value;
else
delete message.trace;
continue;
}
case 4: {
if (wireType !== 2)
break;
message.needs = $root.swarm.Requirements.decode(reader, reader.size(), $undefined, _depth + 1, message.needs);
continue;
}
case 5: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.providers = value;
else
delete message.providers;
continue;
}
case 6: {
if (wireType !== 2)
break;
if (!(message.expiring && message.expiring.length))
message.expiring = [];
message.expiring.push(reader.stringVerify());
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

PoolDemand.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.arrays || options.defaults)
object.expiring = [];
if (options.defaults) {
object.job = "";
object.attempt = 0;
object.trace = "";
object.needs = null;
object.providers = 0;
}
if (message.job != null && $Object.hasOwnProperty.call(message, "job"))
object.job = message.job;
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt"))
object.attempt = message.attempt;
if (message.trace != null && $Object.hasOwnProperty.call(message, "trace"))
object.trace = message.trace;
if (message.needs != null && $Object.hasOwnProperty.call(message, "needs"))
object.needs = $root.swarm.Requirements.toObject(message.needs, options, _depth + 1);
if (message.providers != null && $Object.hasOwnProperty.call(message, "providers"))
object.providers = message.providers;
if (message.expiring && message.expiring.length) {
object.expiring = $Array(message.expiring.length);
for (let j = 0; j < message.expiring.length; ++j)
object.expiring[j] = message.expiring[j];
}
return object;
};

PoolDemand.prototype.toJSON = function() {
return PoolDemand.toObject(this, $protobuf.util.toJSONOptions);
};

return PoolDemand;
})();

swarm.Refusal = (function() {

const Refusal = function (properties) {
this.gpuCounts = [];
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

Refusal.prototype.job = "";
Refusal.prototype.attempt = 0;
Refusal.prototype.of = "";
Refusal.prototype.code = "";
Refusal.prototype.field = "";
Refusal.prototype.asked = "";
Refusal.prototype.have = "";
Refusal.prototype.retryAfterMs = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
Refusal.prototype.final = false;
Refusal.prototype.line = 0;
Refusal.prototype.closure = null;
Refusal.prototype.price = null;
Refusal.prototype.queue = null;
Refusal.prototype.startsInMs = null;
Refusal.prototype.backfillMs = null;
Refusal.prototype.gpuCounts = $util.emptyArray;

let $oneOfFields;

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Refusal.prototype, "_closure", {
get: $util.oneOfGetter($oneOfFields = ["closure"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Refusal.prototype, "_price", {
get: $util.oneOfGetter($oneOfFields = ["price"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Refusal.prototype, "_queue", {
get: $util.oneOfGetter($oneOfFields = ["queue"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Refusal.prototype, "_startsInMs", {
get: $util.oneOfGetter($oneOfFields = ["startsInMs"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Refusal.prototype, "_backfillMs", {
get: $util.oneOfGetter($oneOfFields = ["backfillMs"]),
set: $util.oneOfSetter($oneOfFields)
});

Refusal.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.job != null && $Object.hasOwnProperty.call(message, "job") && message.job !== "")
writer.uint32(10).string(message.job);
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt") && message.attempt !== 0)
writer.uint32(16).uint32(message.attempt);
if (message.of != null && $Object.hasOwnProperty.call(message, "of") && message.of !== "")
writer.uint32(26).string(message.of);
if (message.code != null && $Object.hasOwnProperty.call(message, "code") && message.code !== "")
writer.uint32(34).string(message.code);
if (message.field != null && $Object.hasOwnProperty.call(message, "field") && message.field !== "")
writer.uint32(42).string(message.field);
if (message.asked != null && $Object.hasOwnProperty.call(message, "asked") && message.asked !== "")
writer.uint32(50).string(message.asked);
if (message.have != null && $Object.hasOwnProperty.call(message, "have") && message.have !== "")
writer.uint32(58).string(message.have);
if (message.retryAfterMs != null && $Object.hasOwnProperty.call(message, "retryAfterMs") && (typeof message.retryAfterMs === "object" ? message.retryAfterMs.low || message.retryAfterMs.high : message.retryAfterMs !== 0))
writer.uint32(64).uint64(message.retryAfterMs);
if (message.final != null && $Object.hasOwnProperty.call(message, "final") && message.final !== false)
writer.uint32(72).bool(message.final);
if (message.line != null && $Object.hasOwnProperty.call(message, "line") && message.line !== 0)
writer.uint32(80).uint32(message.line);
if (message.startsInMs != null && $Object.hasOwnProperty.call(message, "startsInMs"))
writer.uint32(240).uint64(message.startsInMs);
if (message.backfillMs != null && $Object.hasOwnProperty.call(message, "backfillMs"))
writer.uint32(248).uint64(message.backfillMs);
if (message.gpuCounts != null && message.gpuCounts.length)
for (let i = 0; i < message.gpuCounts.length; ++i)
$root.swarm.GpuCount.encode(message.gpuCounts[i], writer.uint32(258).fork(), _depth + 1).ldelim();
if (message.closure != null && $Object.hasOwnProperty.call(message, "closure"))
$root.swarm.Closure.encode(message.closure, writer.uint32(282).fork(), _depth + 1).ldelim();
if (message.price != null && $Object.hasOwnProperty.call(message, "price"))
$root.swarm.Price.encode(message.price, writer.uint32(1202).fork(), _depth + 1).ldelim();
if (message.queue != null && $Object.hasOwnProperty.call(message, "queue"))
$root.swarm.QueuePlace.encode(message.queue, writer.uint32(1442).fork(), _depth + 1).ldelim();
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

Refusal.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.Refusal();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.job = value;
else
delete message.job;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.attempt = value;
else
delete message.attempt;
continue;
}
case 3: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.of = value;
else
delete message.of;
continue;
}
case 4: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.code = value;
else
delete message.code;
continue;
}
case 5: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.field = value;
else
delete message.field;
continue;
}
case 6: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.asked = value;
else
delete message.asked;
continue;
}
case 7: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.have = value;
else
delete message.have;
continue;
}
case 8: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.retryAfterMs = value;
else
delete message.retryAfterMs;
continue;
}
case 9: {
if (wireType !== 0)
break;
if (value = reader.bool())
message.final = value;
else
delete message.final;
continue;
}
case 10: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.line = value;
else
delete message.line;
continue;
}
case 35: {
if (wireType !== 2)
break;
message.closure = $root.swarm.Closure.decode(reader, reader.size(), $undefined, _depth + 1, message.closure);
message._closure = "closure";
continue;
}
case 150: {
if (wireType !== 2)
break;
message.price = $root.swarm.Price.decode(reader, reader.size(), $undefined, _depth + 1, message.price);
message._price = "price";
continue;
}
case 180: {
if (wireType !== 2)
break;
message.queue = $root.swarm.QueuePlace.decode(reader, reader.size(), $undefined, _depth + 1, message.queue);
message._queue = "queue";
continue;
}
case 30: {
if (wireType !== 0)
break;
message.startsInMs = reader.uint64();
message._startsInMs = "startsInMs";
continue;
}
case 31: {
if (wireType !== 0)
break;
message.backfillMs = reader.uint64();
message._backfillMs = "backfillMs";
continue;
}
case 32: {
if (wireType !== 2)
break;
if (!(message.gpuCounts && message.gpuCounts.length))
message.gpuCounts = [];
message.gpuCounts.push($root.swarm.GpuCount.decode(reader, reader.size(), $undefined, _depth + 1));
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

Refusal.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.arrays || options.defaults)
object.gpuCounts = [];
if (options.defaults) {
object.job = "";
object.attempt = 0;
object.of = "";
object.code = "";
object.field = "";
object.asked = "";
object.have = "";
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.retryAfterMs = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.retryAfterMs = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
object.final = false;
object.line = 0;
}
if (message.job != null && $Object.hasOwnProperty.call(message, "job"))
object.job = message.job;
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt"))
object.attempt = message.attempt;
if (message.of != null && $Object.hasOwnProperty.call(message, "of"))
object.of = message.of;
if (message.code != null && $Object.hasOwnProperty.call(message, "code"))
object.code = message.code;
if (message.field != null && $Object.hasOwnProperty.call(message, "field"))
object.field = message.field;
if (message.asked != null && $Object.hasOwnProperty.call(message, "asked"))
object.asked = message.asked;
if (message.have != null && $Object.hasOwnProperty.call(message, "have"))
object.have = message.have;
if (message.retryAfterMs != null && $Object.hasOwnProperty.call(message, "retryAfterMs"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.retryAfterMs = typeof message.retryAfterMs === "number" ? $BigInt(message.retryAfterMs) : $util.Long.fromBits(message.retryAfterMs.low >>> 0, message.retryAfterMs.high >>> 0, true).toBigInt();
else if (typeof message.retryAfterMs === "number")
object.retryAfterMs = options.longs === $String ? $String(message.retryAfterMs) : message.retryAfterMs;
else
object.retryAfterMs = options.longs === $String ? $util.Long.prototype.toString.call(message.retryAfterMs) : options.longs === $Number ? new $util.LongBits(message.retryAfterMs.low >>> 0, message.retryAfterMs.high >>> 0).toNumber(true) : message.retryAfterMs;
if (message.final != null && $Object.hasOwnProperty.call(message, "final"))
object.final = message.final;
if (message.line != null && $Object.hasOwnProperty.call(message, "line"))
object.line = message.line;
if (message.startsInMs != null && $Object.hasOwnProperty.call(message, "startsInMs"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.startsInMs = typeof message.startsInMs === "number" ? $BigInt(message.startsInMs) : $util.Long.fromBits(message.startsInMs.low >>> 0, message.startsInMs.high >>> 0, true).toBigInt();
else if (typeof message.startsInMs === "number")
object.startsInMs = options.longs === $String ? $String(message.startsInMs) : message.startsInMs;
else
object.startsInMs = options.longs === $String ? $util.Long.prototype.toString.call(message.startsInMs) : options.longs === $Number ? new $util.LongBits(message.startsInMs.low >>> 0, message.startsInMs.high >>> 0).toNumber(true) : message.startsInMs;
if (message.backfillMs != null && $Object.hasOwnProperty.call(message, "backfillMs"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.backfillMs = typeof message.backfillMs === "number" ? $BigInt(message.backfillMs) : $util.Long.fromBits(message.backfillMs.low >>> 0, message.backfillMs.high >>> 0, true).toBigInt();
else if (typeof message.backfillMs === "number")
object.backfillMs = options.longs === $String ? $String(message.backfillMs) : message.backfillMs;
else
object.backfillMs = options.longs === $String ? $util.Long.prototype.toString.call(message.backfillMs) : options.longs === $Number ? new $util.LongBits(message.backfillMs.low >>> 0, message.backfillMs.high >>> 0).toNumber(true) : message.backfillMs;
if (message.gpuCounts && message.gpuCounts.length) {
object.gpuCounts = $Array(message.gpuCounts.length);
for (let j = 0; j < message.gpuCounts.length; ++j)
object.gpuCounts[j] = $root.swarm.GpuCount.toObject(message.gpuCounts[j], options, _depth + 1);
}
if (message.closure != null && $Object.hasOwnProperty.call(message, "closure"))
object.closure = $root.swarm.Closure.toObject(message.closure, options, _depth + 1);
if (message.price != null && $Object.hasOwnProperty.call(message, "price"))
object.price = $root.swarm.Price.toObject(message.price, options, _depth + 1);
if (message.queue != null && $Object.hasOwnProperty.call(message, "queue"))
object.queue = $root.swarm.QueuePlace.toObject(message.queue, options, _depth + 1);
return object;
};

Refusal.prototype.toJSON = function() {
return Refusal.toObject(this, $protobuf.util.toJSONOptions);
};

return Refusal;
})();

swarm.QueuePlace = (function() {

const QueuePlace = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

QueuePlace.prototype.jobs = 0;
QueuePlace.prototype.place = null;
QueuePlace.prototype.gpuLimit = null;

let $oneOfFields;

// Virtual OneOf for proto3 optional field
$Object.defineProperty(QueuePlace.prototype, "_place", {
get: $util.oneOfGetter($oneOfFields = ["place"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(QueuePlace.prototype, "_gpuLimit", {
get: $util.oneOfGetter($oneOfFields = ["gpuLimit"]),
set: $util.oneOfSetter($oneOfFields)
});

QueuePlace.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.jobs != null && $Object.hasOwnProperty.call(message, "jobs") && message.jobs !== 0)
writer.uint32(8).uint32(message.jobs);
if (message.place != null && $Object.hasOwnProperty.call(message, "place"))
writer.uint32(16).uint32(message.place);
if (message.gpuLimit != null && $Object.hasOwnProperty.call(message, "gpuLimit"))
writer.uint32(24).uint32(message.gpuLimit);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

QueuePlace.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.QueuePlace();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.jobs = value;
else
delete message.jobs;
continue;
}
case 2: {
if (wireType !== 0)
break;
message.place = reader.uint32();
message._place = "place";
continue;
}
case 3: {
if (wireType !== 0)
break;
message.gpuLimit = reader.uint32();
message._gpuLimit = "gpuLimit";
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

QueuePlace.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults)
object.jobs = 0;
if (message.jobs != null && $Object.hasOwnProperty.call(message, "jobs"))
object.jobs = message.jobs;
if (message.place != null && $Object.hasOwnProperty.call(message, "place"))
object.place = message.place;
if (message.gpuLimit != null && $Object.hasOwnProperty.call(message, "gpuLimit"))
object.gpuLimit = message.gpuLimit;
return object;
};

QueuePlace.prototype.toJSON = function() {
return QueuePlace.toObject(this, $protobuf.util.toJSONOptions);
};

return QueuePlace;
})();

swarm.Closure = (function() {

const Closure = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

Closure.prototype.isPaused = false;
Closure.prototype.opensAt = null;

let $oneOfFields;

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Closure.prototype, "_opensAt", {
get: $util.oneOfGetter($oneOfFields = ["opensAt"]),
set: $util.oneOfSetter($oneOfFields)
});

Closure.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.isPaused != null && $Object.hasOwnProperty.call(message, "isPaused") && message.isPaused !== false)
writer.uint32(8).bool(message.isPaused);
if (message.opensAt != null && $Object.hasOwnProperty.call(message, "opensAt"))
writer.uint32(16).uint64(message.opensAt);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

Closure.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.Closure();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 0)
break;
if (value = reader.bool())
message.isPaused = value;
else
delete message.isPaused;
continue;
}
case 2: {
if (wireType !== 0)
break;
message.opensAt = reader.uint64();
message._opensAt = "opensAt";
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

Closure.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults)
object.isPaused = false;
if (message.isPaused != null && $Object.hasOwnProperty.call(message, "isPaused"))
object.isPaused = message.isPaused;
if (message.opensAt != null && $Object.hasOwnProperty.call(message, "opensAt"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.opensAt = typeof message.opensAt === "number" ? $BigInt(message.opensAt) : $util.Long.fromBits(message.opensAt.low >>> 0, message.opensAt.high >>> 0, true).toBigInt();
else if (typeof message.opensAt === "number")
object.opensAt = options.longs === $String ? $String(message.opensAt) : message.opensAt;
else
object.opensAt = options.longs === $String ? $util.Long.prototype.toString.call(message.opensAt) : options.longs === $Number ? new $util.LongBits(message.opensAt.low >>> 0, message.opensAt.high >>> 0).toNumber(true) : message.opensAt;
return object;
};

Closure.prototype.toJSON = function() {
return Closure.toObject(this, $protobuf.util.toJSONOptions);
};

return Closure;
})();

swarm.Price = (function() {

const Price = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

Price.prototype.priceMicroPerGpuHour = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
Price.prototype.payment = null;

let $oneOfFields;

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Price.prototype, "_payment", {
get: $util.oneOfGetter($oneOfFields = ["payment"]),
set: $util.oneOfSetter($oneOfFields)
});

Price.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.priceMicroPerGpuHour != null && $Object.hasOwnProperty.call(message, "priceMicroPerGpuHour") && (typeof message.priceMicroPerGpuHour === "object" ? message.priceMicroPerGpuHour.low || message.priceMicroPerGpuHour.high : message.priceMicroPerGpuHour !== 0))
writer.uint32(8).uint64(message.priceMicroPerGpuHour);
if (message.payment != null && $Object.hasOwnProperty.call(message, "payment"))
$root.swarm.Payment.encode(message.payment, writer.uint32(18).fork(), _depth + 1).ldelim();
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

Price.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.Price();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.priceMicroPerGpuHour = value;
else
delete message.priceMicroPerGpuHour;
continue;
}
case 2: {
if (wireType !== 2)
break;
message.payment = $root.swarm.Payment.decode(reader, reader.size(), $undefined, _depth + 1, message.payment);
message._payment = "payment";
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

Price.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults)
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.priceMicroPerGpuHour = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.priceMicroPerGpuHour = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
if (message.priceMicroPerGpuHour != null && $Object.hasOwnProperty.call(message, "priceMicroPerGpuHour"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.priceMicroPerGpuHour = typeof message.priceMicroPerGpuHour === "number" ? $BigInt(message.priceMicroPerGpuHour) : $util.Long.fromBits(message.priceMicroPerGpuHour.low >>> 0, message.priceMicroPerGpuHour.high >>> 0, true).toBigInt();
else if (typeof message.priceMicroPerGpuHour === "number")
object.priceMicroPerGpuHour = options.longs === $String ? $String(message.priceMicroPerGpuHour) : message.priceMicroPerGpuHour;
else
object.priceMicroPerGpuHour = options.longs === $String ? $util.Long.prototype.toString.call(message.priceMicroPerGpuHour) : options.longs === $Number ? new $util.LongBits(message.priceMicroPerGpuHour.low >>> 0, message.priceMicroPerGpuHour.high >>> 0).toNumber(true) : message.priceMicroPerGpuHour;
if (message.payment != null && $Object.hasOwnProperty.call(message, "payment"))
object.payment = $root.swarm.Payment.toObject(message.payment, options, _depth + 1);
return object;
};

Price.prototype.toJSON = function() {
return Price.toObject(this, $protobuf.util.toJSONOptions);
};

return Price;
})();

swarm.Introduction = (function() {

const Introduction = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

Introduction.prototype.job = "";
Introduction.prototype.attempt = 0;
Introduction.prototype.to = "";
Introduction.prototype.at = "";
Introduction.prototype.unitMs = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
Introduction.prototype.expiresAt = $util.Long ? $util.Long.fromBits(0,0,true) : 0;

Introduction.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.job != null && $Object.hasOwnProperty.call(message, "job") && message.job !== "")
writer.uint32(10).string(message.job);
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt") && message.attempt !== 0)
writer.uint32(16).uint32(message.attempt);
if (message.to != null && $Object.hasOwnProperty.call(message, "to") && message.to !== "")
writer.uint32(26).string(message.to);
if (message.at != null && $Object.hasOwnProperty.call(message, "at") && message.at !== "")
writer.uint32(34).string(message.at);
if (message.unitMs != null && $Object.hasOwnProperty.call(message, "unitMs") && (typeof message.unitMs === "object" ? message.unitMs.low || message.unitMs.high : message.unitMs !== 0))
writer.uint32(40).uint64(message.unitMs);
if (message.expiresAt != null && $Object.hasOwnProperty.call(message, "expiresAt") && (typeof message.expiresAt === "object" ? message.expiresAt.low || message.expiresAt.high : message.expiresAt !== 0))
writer.uint32(48).uint64(message.expiresAt);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

Introduction.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.Introduction();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.job = value;
else
delete message.job;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.attempt = value;
else
delete message.attempt;
continue;
}
case 3: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.to = value;
else
delete message.to;
continue;
}
case 4: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.at = value;
else
delete message.at;
continue;
}
case 5: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.unitMs = value;
else
delete message.unitMs;
continue;
}
case 6: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.expiresAt = value;
else
delete message.expiresAt;
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

Introduction.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
object.job = "";
object.attempt = 0;
object.to = "";
object.at = "";
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.unitMs = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.unitMs = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.expiresAt = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.expiresAt = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
}
if (message.job != null && $Object.hasOwnProperty.call(message, "job"))
object.job = message.job;
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt"))
object.attempt = message.attempt;
if (message.to != null && $Object.hasOwnProperty.call(message, "to"))
object.to = message.to;
if (message.at != null && $Object.hasOwnProperty.call(message, "at"))
object.at = message.at;
if (message.unitMs != null && $Object.hasOwnProperty.call(message, "unitMs"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.unitMs = typeof message.unitMs === "number" ? $BigInt(message.unitMs) : $util.Long.fromBits(message.unitMs.low >>> 0, message.unitMs.high >>> 0, true).toBigInt();
else if (typeof message.unitMs === "number")
object.unitMs = options.longs === $String ? $String(message.unitMs) : message.unitMs;
else
object.unitMs = options.longs === $String ? $util.Long.prototype.toString.call(message.unitMs) : options.longs === $Number ? new $util.LongBits(message.unitMs.low >>> 0, message.unitMs.high >>> 0).toNumber(true) : message.unitMs;
if (message.expiresAt != null && $Object.hasOwnProperty.call(message, "expiresAt"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.expiresAt = typeof message.expiresAt === "number" ? $BigInt(message.expiresAt) : $util.Long.fromBits(message.expiresAt.low >>> 0, message.expiresAt.high >>> 0, true).toBigInt();
else if (typeof message.expiresAt === "number")
object.expiresAt = options.longs === $String ? $String(message.expiresAt) : message.expiresAt;
else
object.expiresAt = options.longs === $String ? $util.Long.prototype.toString.call(message.expiresAt) : options.longs === $Number ? new $util.LongBits(message.expiresAt.low >>> 0, message.expiresAt.high >>> 0).toNumber(true) : message.expiresAt;
return object;
};

Introduction.prototype.toJSON = function() {
return Introduction.toObject(this, $protobuf.util.toJSONOptions);
};

return Introduction;
})();

swarm.IntroductionShown = (function() {

const IntroductionShown = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

IntroductionShown.prototype.job = "";
IntroductionShown.prototype.attempt = 0;
IntroductionShown.prototype.introduction = $util.newBuffer([]);

IntroductionShown.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.job != null && $Object.hasOwnProperty.call(message, "job") && message.job !== "")
writer.uint32(10).string(message.job);
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt") && message.attempt !== 0)
writer.uint32(16).uint32(message.attempt);
if (message.introduction != null && $Object.hasOwnProperty.call(message, "introduction") && message.introduction.length)
writer.uint32(26).bytes(message.introduction);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

IntroductionShown.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.IntroductionShown();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.job = value;
else
delete message.job;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.attempt = value;
else
delete message.attempt;
continue;
}
case 3: {
if (wireType !== 2)
break;
if ((value = reader.bytes()).length)
message.introduction = value;
else
delete message.introduction;
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

IntroductionShown.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
object.job = "";
object.attempt = 0;
if (options.bytes === $String)
object.introduction = "";
else {
object.introduction = [];
if (options.bytes !== $Array)
object.introduction = $util.newBuffer(object.introduction);
}
}
if (message.job != null && $Object.hasOwnProperty.call(message, "job"))
object.job = message.job;
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt"))
object.attempt = message.attempt;
if (message.introduction != null && $Object.hasOwnProperty.call(message, "introduction"))
object.introduction = options.bytes === $String ? $util.base64.encode(message.introduction, 0, message.introduction.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.introduction) : message.introduction;
return object;
};

IntroductionShown.prototype.toJSON = function() {
return IntroductionShown.toObject(this, $protobuf.util.toJSONOptions);
};

return IntroductionShown;
})();

swarm.IntroductionUsed = (function() {

const IntroductionUsed = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

IntroductionUsed.prototype.job = "";
IntroductionUsed.prototype.attempt = 0;
IntroductionUsed.prototype.to = "";
IntroductionUsed.prototype.usedMs = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
IntroductionUsed.prototype.receipt = $util.newBuffer([]);

IntroductionUsed.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.job != null && $Object.hasOwnProperty.call(message, "job") && message.job !== "")
writer.uint32(10).string(message.job);
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt") && message.attempt !== 0)
writer.uint32(16).uint32(message.attempt);
if (message.to != null && $Object.hasOwnProperty.call(message, "to") && message.to !== "")
writer.uint32(26).string(message.to);
if (message.usedMs != null && $Object.hasOwnProperty.call(message, "usedMs") && (typeof message.usedMs === "object" ? message.usedMs.low || message.usedMs.high : message.usedMs !== 0))
writer.uint32(32).uint64(message.usedMs);
if (message.receipt != null && $Object.hasOwnProperty.call(message, "receipt") && message.receipt.length)
writer.uint32(42).bytes(message.receipt);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

IntroductionUsed.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.IntroductionUsed();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.job = value;
else
delete message.job;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.attempt = value;
else
delete message.attempt;
continue;
}
case 3: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.to = value;
else
delete message.to;
continue;
}
case 4: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.usedMs = value;
else
delete message.usedMs;
continue;
}
case 5: {
if (wireType !== 2)
break;
if ((value = reader.bytes()).length)
message.receipt = value;
else
delete message.receipt;
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

IntroductionUsed.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
object.job = "";
object.attempt = 0;
object.to = "";
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.usedMs = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.usedMs = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
if (options.bytes === $String)
object.receipt = "";
else {
object.receipt = [];
if (options.bytes !== $Array)
object.receipt = $util.newBuffer(object.receipt);
}
}
if (message.job != null && $Object.hasOwnProperty.call(message, "job"))
object.job = message.job;
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt"))
object.attempt = message.attempt;
if (message.to != null && $Object.hasOwnProperty.call(message, "to"))
object.to = message.to;
if (message.usedMs != null && $Object.hasOwnProperty.call(message, "usedMs"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.usedMs = typeof message.usedMs === "number" ? $BigInt(message.usedMs) : $util.Long.fromBits(message.usedMs.low >>> 0, message.usedMs.high >>> 0, true).toBigInt();
else if (typeof message.usedMs === "number")
object.usedMs = options.longs === $String ? $String(message.usedMs) : message.usedMs;
else
object.usedMs = options.longs === $String ? $util.Long.prototype.toString.call(message.usedMs) : options.longs === $Number ? new $util.LongBits(message.usedMs.low >>> 0, message.usedMs.high >>> 0).toNumber(true) : message.usedMs;
if (message.receipt != null && $Object.hasOwnProperty.call(message, "receipt"))
object.receipt = options.bytes === $String ? $util.base64.encode(message.receipt, 0, message.receipt.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.receipt) : message.receipt;
return object;
};

IntroductionUsed.prototype.toJSON = function() {
return IntroductionUsed.toObject(this, $protobuf.util.toJSONOptions);
};

return IntroductionUsed;
})();

swarm.Free = (function() {

const Free = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

Free.prototype.job = "";
Free.prototype.attempt = 0;

Free.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.job != null && $Object.hasOwnProperty.call(message, "job") && message.job !== "")
writer.uint32(10).string(message.job);
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt") && message.attempt !== 0)
writer.uint32(16).uint32(message.attempt);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

Free.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.Free();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.job = value;
else
delete message.job;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.attempt = value;
else
delete message.attempt;
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

Free.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
object.job = "";
object.attempt = 0;
}
if (message.job != null && $Object.hasOwnProperty.call(message, "job"))
object.job = message.job;
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt"))
object.attempt = message.attempt;
return object;
};

Free.prototype.toJSON = function() {
return Free.toObject(this, $protobuf.util.toJSONOptions);
};

return Free;
})();

swarm.Award = (function() {

const Award = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

Award.prototype.job = "";
Award.prototype.attempt = 0;
Award.prototype.name = "";
Award.prototype.needs = null;
Award.prototype.priceMicroPerGpuHour = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
Award.prototype.archive = null;
Award.prototype.trace = "";
Award.prototype.round = null;
Award.prototype.payment = null;
Award.prototype.payer = null;
Award.prototype.groupList = null;
Award.prototype.wouldHold = null;

let $oneOfFields;

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Award.prototype, "_round", {
get: $util.oneOfGetter($oneOfFields = ["round"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Award.prototype, "_payment", {
get: $util.oneOfGetter($oneOfFields = ["payment"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Award.prototype, "_payer", {
get: $util.oneOfGetter($oneOfFields = ["payer"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Award.prototype, "_groupList", {
get: $util.oneOfGetter($oneOfFields = ["groupList"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Award.prototype, "_wouldHold", {
get: $util.oneOfGetter($oneOfFields = ["wouldHold"]),
set: $util.oneOfSetter($oneOfFields)
});

Award.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.job != null && $Object.hasOwnProperty.call(message, "job") && message.job !== "")
writer.uint32(10).string(message.job);
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt") && message.attempt !== 0)
writer.uint32(16).uint32(message.attempt);
if (message.name != null && $Object.hasOwnProperty.call(message, "name") && message.name !== "")
writer.uint32(26).string(message.name);
if (message.needs != null && $Object.hasOwnProperty.call(message, "needs"))
$root.swarm.Requirements.encode(message.needs, writer.uint32(34).fork(), _depth + 1).ldelim();
if (message.priceMicroPerGpuHour != null && $Object.hasOwnProperty.call(message, "priceMicroPerGpuHour") && (typeof message.priceMicroPerGpuHour === "object" ? message.priceMicroPerGpuHour.low || message.priceMicroPerGpuHour.high : message.priceMicroPerGpuHour !== 0))
writer.uint32(40).uint64(message.priceMicroPerGpuHour);
if (message.archive != null && $Object.hasOwnProperty.call(message, "archive"))
$root.swarm.Blob.encode(message.archive, writer.uint32(50).fork(), _depth + 1).ldelim();
if (message.trace != null && $Object.hasOwnProperty.call(message, "trace") && message.trace !== "")
writer.uint32(58).string(message.trace);
if (message.wouldHold != null && $Object.hasOwnProperty.call(message, "wouldHold"))
writer.uint32(64).uint32(message.wouldHold);
if (message.round != null && $Object.hasOwnProperty.call(message, "round"))
writer.uint32(480).uint32(message.round);
if (message.payment != null && $Object.hasOwnProperty.call(message, "payment"))
$root.swarm.Payment.encode(message.payment, writer.uint32(962).fork(), _depth + 1).ldelim();
if (message.payer != null && $Object.hasOwnProperty.call(message, "payer"))
writer.uint32(970).string(message.payer);
if (message.groupList != null && $Object.hasOwnProperty.call(message, "groupList"))
writer.uint32(1362).string(message.groupList);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

Award.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.Award();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.job = value;
else
delete message.job;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.attempt = value;
else
delete message.attempt;
continue;
}
case 3: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.name = value;
else
delete message.name;
continue;
}
case 4: {
if (wireType !== 2)
break;
message.needs = $root.swarm.Requirements.decode(reader, reader.size(), $undefined, _depth + 1, message.needs);
continue;
}
case 5: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.priceMicroPerGpuHour = value;
else
delete message.priceMicroPerGpuHour;
continue;
}
case 6: {
if (wireType !== 2)
break;
message.archive = $root.swarm.Blob.decode(reader, reader.size(), $undefined, _depth + 1, message.archive);
continue;
}
case 7: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.trace = value;
else
delete message.trace;
continue;
}
case 60: {
if (wireType !== 0)
break;
message.round = reader.uint32();
message._round = "round";
continue;
}
case 120: {
if (wireType !== 2)
break;
message.payment = $root.swarm.Payment.decode(reader, reader.size(), $undefined, _depth + 1, message.payment);
message._payment = "payment";
continue;
}
case 121: {
if (wireType !== 2)
break;
message.payer = reader.stringVerify();
message._payer = "payer";
continue;
}
case 170: {
if (wireType !== 2)
break;
message.groupList = reader.stringVerify();
message._groupList = "groupList";
continue;
}
case 8: {
if (wireType !== 0)
break;
message.wouldHold = reader.uint32();
message._wouldHold = "wouldHold";
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

Award.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
object.job = "";
object.attempt = 0;
object.name = "";
object.needs = null;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.priceMicroPerGpuHour = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.priceMicroPerGpuHour = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
object.archive = null;
object.trace = "";
}
if (message.job != null && $Object.hasOwnProperty.call(message, "job"))
object.job = message.job;
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt"))
object.attempt = message.attempt;
if (message.name != null && $Object.hasOwnProperty.call(message, "name"))
object.name = message.name;
if (message.needs != null && $Object.hasOwnProperty.call(message, "needs"))
object.needs = $root.swarm.Requirements.toObject(message.needs, options, _depth + 1);
if (message.priceMicroPerGpuHour != null && $Object.hasOwnProperty.call(message, "priceMicroPerGpuHour"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.priceMicroPerGpuHour = typeof message.priceMicroPerGpuHour === "number" ? $BigInt(message.priceMicroPerGpuHour) : $util.Long.fromBits(message.priceMicroPerGpuHour.low >>> 0, message.priceMicroPerGpuHour.high >>> 0, true).toBigInt();
else if (typeof message.priceMicroPerGpuHour === "number")
object.priceMicroPerGpuHour = options.longs === $String ? $String(message.priceMicroPerGpuHour) : message.priceMicroPerGpuHour;
else
object.priceMicroPerGpuHour = options.longs === $String ? $util.Long.prototype.toString.call(message.priceMicroPerGpuHour) : options.longs === $Number ? new $util.LongBits(message.priceMicroPerGpuHour.low >>> 0, message.priceMicroPerGpuHour.high >>> 0).toNumber(true) : message.priceMicroPerGpuHour;
if (message.archive != null && $Object.hasOwnProperty.call(message, "archive"))
object.archive = $root.swarm.Blob.toObject(message.archive, options, _depth + 1);
if (message.trace != null && $Object.hasOwnProperty.call(message, "trace"))
object.trace = message.trace;
if (message.wouldHold != null && $Object.hasOwnProperty.call(message, "wouldHold"))
object.wouldHold = message.wouldHold;
if (message.round != null && $Object.hasOwnProperty.call(message, "round"))
object.round = message.round;
if (message.payment != null && $Object.hasOwnProperty.call(message, "payment"))
object.payment = $root.swarm.Payment.toObject(message.payment, options, _depth + 1);
if (message.payer != null && $Object.hasOwnProperty.call(message, "payer"))
object.payer = message.payer;
if (message.groupList != null && $Object.hasOwnProperty.call(message, "groupList"))
object.groupList = message.groupList;
return object;
};

Award.prototype.toJSON = function() {
return Award.toObject(this, $protobuf.util.toJSONOptions);
};

return Award;
})();

swarm.LeaseGrant = (function() {

const LeaseGrant = function (properties) {
this.units = [];
this.addrs = [];
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

LeaseGrant.prototype.job = "";
LeaseGrant.prototype.attempt = 0;
LeaseGrant.prototype.requester = "";
LeaseGrant.prototype.units = $util.emptyArray;
LeaseGrant.prototype.epoch = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
LeaseGrant.prototype.holdTtlMs = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
LeaseGrant.prototype.priceMicroPerGpuHour = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
LeaseGrant.prototype.versions = null;
LeaseGrant.prototype.addrs = $util.emptyArray;
LeaseGrant.prototype.introducedBy = "";
LeaseGrant.prototype.payment = null;
LeaseGrant.prototype.payee = null;
LeaseGrant.prototype.voucher = null;
LeaseGrant.prototype.absence = null;
LeaseGrant.prototype.maxTermMs = null;

let $oneOfFields;

// Virtual OneOf for proto3 optional field
$Object.defineProperty(LeaseGrant.prototype, "_payment", {
get: $util.oneOfGetter($oneOfFields = ["payment"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(LeaseGrant.prototype, "_payee", {
get: $util.oneOfGetter($oneOfFields = ["payee"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(LeaseGrant.prototype, "_voucher", {
get: $util.oneOfGetter($oneOfFields = ["voucher"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(LeaseGrant.prototype, "_absence", {
get: $util.oneOfGetter($oneOfFields = ["absence"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(LeaseGrant.prototype, "_maxTermMs", {
get: $util.oneOfGetter($oneOfFields = ["maxTermMs"]),
set: $util.oneOfSetter($oneOfFields)
});

LeaseGrant.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.job != null && $Object.hasOwnProperty.call(message, "job") && message.job !== "")
writer.uint32(10).string(message.job);
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt") && message.attempt !== 0)
writer.uint32(16).uint32(message.attempt);
if (message.requester != null && $Object.hasOwnProperty.call(message, "requester") && message.requester !== "")
writer.uint32(26).string(message.requester);
if (message.units != null && message.units.length)
for (let i = 0; i < message.units.length; ++i)
$root.swarm.UnitOffer.encode(message.units[i], writer.uint32(34).fork(), _depth + 1).ldelim();
if (message.epoch != null && $Object.hasOwnProperty.call(message, "epoch") && (typeof message.epoch === "object" ? message.epoch.low || message.epoch.high : message.epoch !== 0))
writer.uint32(40).uint64(message.epoch);
if (message.holdTtlMs != null && $Object.hasOwnProperty.call(message, "holdTtlMs") && (typeof message.holdTtlMs === "object" ? message.holdTtlMs.low || message.holdTtlMs.high : message.holdTtlMs !== 0))
writer.uint32(48).uint64(message.holdTtlMs);
if (message.priceMicroPerGpuHour != null && $Object.hasOwnProperty.call(message, "priceMicroPerGpuHour") && (typeof message.priceMicroPerGpuHour === "object" ? message.priceMicroPerGpuHour.low || message.priceMicroPerGpuHour.high : message.priceMicroPerGpuHour !== 0))
writer.uint32(56).uint64(message.priceMicroPerGpuHour);
if (message.versions != null && $Object.hasOwnProperty.call(message, "versions"))
$root.swarm.Versions.encode(message.versions, writer.uint32(66).fork(), _depth + 1).ldelim();
if (message.addrs != null && message.addrs.length)
for (let i = 0; i < message.addrs.length; ++i)
writer.uint32(74).string(message.addrs[i]);
if (message.introducedBy != null && $Object.hasOwnProperty.call(message, "introducedBy") && message.introducedBy !== "")
writer.uint32(82).string(message.introducedBy);
if (message.maxTermMs != null && $Object.hasOwnProperty.call(message, "maxTermMs"))
writer.uint32(88).uint64(message.maxTermMs);
if (message.payment != null && $Object.hasOwnProperty.call(message, "payment"))
$root.swarm.Payment.encode(message.payment, writer.uint32(962).fork(), _depth + 1).ldelim();
if (message.payee != null && $Object.hasOwnProperty.call(message, "payee"))
$root.swarm.Payee.encode(message.payee, writer.uint32(970).fork(), _depth + 1).ldelim();
if (message.voucher != null && $Object.hasOwnProperty.call(message, "voucher"))
$root.swarm.Voucher.encode(message.voucher, writer.uint32(978).fork(), _depth + 1).ldelim();
if (message.absence != null && $Object.hasOwnProperty.call(message, "absence"))
$root.swarm.AbsencePolicy.encode(message.absence, writer.uint32(1082).fork(), _depth + 1).ldelim();
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

LeaseGrant.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.LeaseGrant();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.job = value;
else
delete message.job;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.attempt = value;
else
delete message.attempt;
continue;
}
case 3: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.requester = value;
else
delete message.requester;
continue;
}
case 4: {
if (wireType !== 2)
break;
if (!(message.units && message.units.length))
message.units = [];
message.units.push($root.swarm.UnitOffer.decode(reader, reader.size(), $undefined, _depth + 1));
continue;
}
case 5: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.epoch = value;
else
delete message.epoch;
continue;
}
case 6: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.holdTtlMs = value;
else
delete message.holdTtlMs;
continue;
}
case 7: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.priceMicroPerGpuHour = value;
else
delete message.priceMicroPerGpuHour;
continue;
}
case 8: {
if (wireType !== 2)
break;
message.versions = $root.swarm.Versions.decode(reader, reader.size(), $undefined, _depth + 1, message.versions);
continue;
}
case 9: {
if (wireType !== 2)
break;
if (!(message.addrs && message.addrs.length))
message.addrs = [];
message.addrs.push(reader.stringVerify());
continue;
}
case 10: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.introducedBy = value;
else
delete message.introducedBy;
continue;
}
case 120: {
if (wireType !== 2)
break;
message.payment = $root.swarm.Payment.decode(reader, reader.size(), $undefined, _depth + 1, message.payment);
message._payment = "payment";
continue;
}
case 121: {
if (wireType !== 2)
break;
message.payee = $root.swarm.Payee.decode(reader, reader.size(), $undefined, _depth + 1, message.payee);
message._payee = "payee";
continue;
}
case 122: {
if (wireType !== 2)
break;
message.voucher = $root.swarm.Voucher.decode(reader, reader.size(), $undefined, _depth + 1, message.voucher);
message._voucher = "voucher";
continue;
}
case 135: {
if (wireType !== 2)
break;
message.absence = $root.swarm.AbsencePolicy.decode(reader, reader.size(), $undefined, _depth + 1, message.absence);
message._absence = "absence";
continue;
}
case 11: {
if (wireType !== 0)
break;
message.maxTermMs = reader.uint64();
message._maxTermMs = "maxTermMs";
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

LeaseGrant.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.arrays || options.defaults) {
object.units = [];
object.addrs = [];
}
if (options.defaults) {
object.job = "";
object.attempt = 0;
object.requester = "";
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.epoch = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.epoch = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.holdTtlMs = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.holdTtlMs = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.priceMicroPerGpuHour = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.priceMicroPerGpuHour = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
object.versions = null;
object.introducedBy = "";
}
if (message.job != null && $Object.hasOwnProperty.call(message, "job"))
object.job = message.job;
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt"))
object.attempt = message.attempt;
if (message.requester != null && $Object.hasOwnProperty.call(message, "requester"))
object.requester = message.requester;
if (message.units && message.units.length) {
object.units = $Array(message.units.length);
for (let j = 0; j < message.units.length; ++j)
object.units[j] = $root.swarm.UnitOffer.toObject(message.units[j], options, _depth + 1);
}
if (message.epoch != null && $Object.hasOwnProperty.call(message, "epoch"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.epoch = typeof message.epoch === "number" ? $BigInt(message.epoch) : $util.Long.fromBits(message.epoch.low >>> 0, message.epoch.high >>> 0, true).toBigInt();
else if (typeof message.epoch === "number")
object.epoch = options.longs === $String ? $String(message.epoch) : message.epoch;
else
object.epoch = options.longs === $String ? $util.Long.prototype.toString.call(message.epoch) : options.longs === $Number ? new $util.LongBits(message.epoch.low >>> 0, message.epoch.high >>> 0).toNumber(true) : message.epoch;
if (message.holdTtlMs != null && $Object.hasOwnProperty.call(message, "holdTtlMs"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.holdTtlMs = typeof message.holdTtlMs === "number" ? $BigInt(message.holdTtlMs) : $util.Long.fromBits(message.holdTtlMs.low >>> 0, message.holdTtlMs.high >>> 0, true).toBigInt();
else if (typeof message.holdTtlMs === "number")
object.holdTtlMs = options.longs === $String ? $String(message.holdTtlMs) : message.holdTtlMs;
else
object.holdTtlMs = options.longs === $String ? $util.Long.prototype.toString.call(message.holdTtlMs) : options.longs === $Number ? new $util.LongBits(message.holdTtlMs.low >>> 0, message.holdTtlMs.high >>> 0).toNumber(true) : message.holdTtlMs;
if (message.priceMicroPerGpuHour != null && $Object.hasOwnProperty.call(message, "priceMicroPerGpuHour"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.priceMicroPerGpuHour = typeof message.priceMicroPerGpuHour === "number" ? $BigInt(message.priceMicroPerGpuHour) : $util.Long.fromBits(message.priceMicroPerGpuHour.low >>> 0, message.priceMicroPerGpuHour.high >>> 0, true).toBigInt();
else if (typeof message.priceMicroPerGpuHour === "number")
object.priceMicroPerGpuHour = options.longs === $String ? $String(message.priceMicroPerGpuHour) : message.priceMicroPerGpuHour;
else
object.priceMicroPerGpuHour = options.longs === $String ? $util.Long.prototype.toString.call(message.priceMicroPerGpuHour) : options.longs === $Number ? new $util.LongBits(message.priceMicroPerGpuHour.low >>> 0, message.priceMicroPerGpuHour.high >>> 0).toNumber(true) : message.priceMicroPerGpuHour;
if (message.versions != null && $Object.hasOwnProperty.call(message, "versions"))
object.versions = $root.swarm.Versions.toObject(message.versions, options, _depth + 1);
if (message.addrs && message.addrs.length) {
object.addrs = $Array(message.addrs.length);
for (let j = 0; j < message.addrs.length; ++j)
object.addrs[j] = message.addrs[j];
}
if (message.introducedBy != null && $Object.hasOwnProperty.call(message, "introducedBy"))
object.introducedBy = message.introducedBy;
if (message.maxTermMs != null && $Object.hasOwnProperty.call(message, "maxTermMs"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.maxTermMs = typeof message.maxTermMs === "number" ? $BigInt(message.maxTermMs) : $util.Long.fromBits(message.maxTermMs.low >>> 0, message.maxTermMs.high >>> 0, true).toBigInt();
else if (typeof message.maxTermMs === "number")
object.maxTermMs = options.longs === $String ? $String(message.maxTermMs) : message.maxTermMs;
else
object.maxTermMs = options.longs === $String ? $util.Long.prototype.toString.call(message.maxTermMs) : options.longs === $Number ? new $util.LongBits(message.maxTermMs.low >>> 0, message.maxTermMs.high >>> 0).toNumber(true) : message.maxTermMs;
if (message.payment != null && $Object.hasOwnProperty.call(message, "payment"))
object.payment = $root.swarm.Payment.toObject(message.payment, options, _depth + 1);
if (message.payee != null && $Object.hasOwnProperty.call(message, "payee"))
object.payee = $root.swarm.Payee.toObject(message.payee, options, _depth + 1);
if (message.voucher != null && $Object.hasOwnProperty.call(message, "voucher"))
object.voucher = $root.swarm.Voucher.toObject(message.voucher, options, _depth + 1);
if (message.absence != null && $Object.hasOwnProperty.call(message, "absence"))
object.absence = $root.swarm.AbsencePolicy.toObject(message.absence, options, _depth + 1);
return object;
};

LeaseGrant.prototype.toJSON = function() {
return LeaseGrant.toObject(this, $protobuf.util.toJSONOptions);
};

return LeaseGrant;
})();

swarm.Terms = (function() {

const Terms = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

Terms.prototype.termMs = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
Terms.prototype.leaseTtlMs = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
Terms.prototype.renewEveryMs = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
Terms.prototype.orphanMs = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
Terms.prototype.phaseTimeoutMs = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
Terms.prototype.retentionMs = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
Terms.prototype.graceMs = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
Terms.prototype.holdMs = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
Terms.prototype.resultBytes = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
Terms.prototype.advanceMs = null;
Terms.prototype.unattended = null;
Terms.prototype.outageMs = null;

let $oneOfFields;

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Terms.prototype, "_advanceMs", {
get: $util.oneOfGetter($oneOfFields = ["advanceMs"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Terms.prototype, "_unattended", {
get: $util.oneOfGetter($oneOfFields = ["unattended"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Terms.prototype, "_outageMs", {
get: $util.oneOfGetter($oneOfFields = ["outageMs"]),
set: $util.oneOfSetter($oneOfFields)
});

Terms.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.termMs != null && $Object.hasOwnProperty.call(message, "termMs") && (typeof message.termMs === "object" ? message.termMs.low || message.termMs.high : message.termMs !== 0))
writer.uint32(8).uint64(message.termMs);
if (message.leaseTtlMs != null && $Object.hasOwnProperty.call(message, "leaseTtlMs") && (typeof message.leaseTtlMs === "object" ? message.leaseTtlMs.low || message.leaseTtlMs.high : message.leaseTtlMs !== 0))
writer.uint32(16).uint64(message.leaseTtlMs);
if (message.renewEveryMs != null && $Object.hasOwnProperty.call(message, "renewEveryMs") && (typeof message.renewEveryMs === "object" ? message.renewEveryMs.low || message.renewEveryMs.high : message.renewEveryMs !== 0))
writer.uint32(24).uint64(message.renewEveryMs);
if (message.orphanMs != null && $Object.hasOwnProperty.call(message, "orphanMs") && (typeof message.orphanMs === "object" ? message.orphanMs.low || message.orphanMs.high : message.orphanMs !== 0))
writer.uint32(32).uint64(message.orphanMs);
if (message.phaseTimeoutMs != null && $Object.hasOwnProperty.call(message, "phaseTimeoutMs") && (typeof message.phaseTimeoutMs === "object" ? message.phaseTimeoutMs.low || message.phaseTimeoutMs.high : message.phaseTimeoutMs !== 0))
writer.uint32(40).uint64(message.phaseTimeoutMs);
if (message.retentionMs != null && $Object.hasOwnProperty.call(message, "retentionMs") && (typeof message.retentionMs === "object" ? message.retentionMs.low || message.retentionMs.high : message.retentionMs !== 0))
writer.uint32(48).uint64(message.retentionMs);
if (message.graceMs != null && $Object.hasOwnProperty.call(message, "graceMs") && (typeof message.graceMs === "object" ? message.graceMs.low || message.graceMs.high : message.graceMs !== 0))
writer.uint32(56).uint64(message.graceMs);
if (message.holdMs != null && $Object.hasOwnProperty.call(message, "holdMs") && (typeof message.holdMs === "object" ? message.holdMs.low || message.holdMs.high : message.holdMs !== 0))
writer.uint32(64).uint64(message.holdMs);
if (message.resultBytes != null && $Object.hasOwnProperty.call(message, "resultBytes") && (typeof message.resultBytes === "object" ? message.resultBytes.low || message.resultBytes.high : message.resultBytes !== 0))
writer.uint32(72).uint64(message.resultBytes);
if (message.outageMs != null && $Object.hasOwnProperty.call(message, "outageMs"))
writer.uint32(80).uint64(message.outageMs);
if (message.unattended != null && $Object.hasOwnProperty.call(message, "unattended"))
writer.uint32(1080).bool(message.unattended);
if (message.advanceMs != null && $Object.hasOwnProperty.call(message, "advanceMs"))
writer.uint32(1120).uint64(message.advanceMs);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

Terms.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.Terms();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.termMs = value;
else
delete message.termMs;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.leaseTtlMs = value;
else
delete message.leaseTtlMs;
continue;
}
case 3: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.renewEveryMs = value;
else
delete message.renewEveryMs;
continue;
}
case 4: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.orphanMs = value;
else
delete message.orphanMs;
continue;
}
case 5: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.phaseTimeoutMs = value;
else
delete message.phaseTimeoutMs;
continue;
}
case 6: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.retentionMs = value;
else
delete message.retentionMs;
continue;
}
case 7: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.graceMs = value;
else
delete message.graceMs;
continue;
}
case 8: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.holdMs = value;
else
delete message.holdMs;
continue;
}
case 9: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.resultBytes = value;
else
delete message.resultBytes;
continue;
}
case 140: {
if (wireType !== 0)
break;
message.advanceMs = reader.uint64();
message._advanceMs = "advanceMs";
continue;
}
case 135: {
if (wireType !== 0)
break;
message.unattended = reader.bool();
message._unattended = "unattended";
continue;
}
case 10: {
if (wireType !== 0)
break;
message.outageMs = reader.uint64();
message._outageMs = "outageMs";
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

Terms.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.termMs = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.termMs = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.leaseTtlMs = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.leaseTtlMs = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.renewEveryMs = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.renewEveryMs = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.orphanMs = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.orphanMs = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.phaseTimeoutMs = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.phaseTimeoutMs = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.retentionMs = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.retentionMs = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.graceMs = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.graceMs = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.holdMs = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.holdMs = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.resultBytes = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.resultBytes = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
}
if (message.termMs != null && $Object.hasOwnProperty.call(message, "termMs"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.termMs = typeof message.termMs === "number" ? $BigInt(message.termMs) : $util.Long.fromBits(message.termMs.low >>> 0, message.termMs.high >>> 0, true).toBigInt();
else if (typeof message.termMs === "number")
object.termMs = options.longs === $String ? $String(message.termMs) : message.termMs;
else
object.termMs = options.longs === $String ? $util.Long.prototype.toString.call(message.termMs) : options.longs === $Number ? new $util.LongBits(message.termMs.low >>> 0, message.termMs.high >>> 0).toNumber(true) : message.termMs;
if (message.leaseTtlMs != null && $Object.hasOwnProperty.call(message, "leaseTtlMs"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.leaseTtlMs = typeof message.leaseTtlMs === "number" ? $BigInt(message.leaseTtlMs) : $util.Long.fromBits(message.leaseTtlMs.low >>> 0, message.leaseTtlMs.high >>> 0, true).toBigInt();
else if (typeof message.leaseTtlMs === "number")
object.leaseTtlMs = options.longs === $String ? $String(message.leaseTtlMs) : message.leaseTtlMs;
else
object.leaseTtlMs = options.longs === $String ? $util.Long.prototype.toString.call(message.leaseTtlMs) : options.longs === $Number ? new $util.LongBits(message.leaseTtlMs.low >>> 0, message.leaseTtlMs.high >>> 0).toNumber(true) : message.leaseTtlMs;
if (message.renewEveryMs != null && $Object.hasOwnProperty.call(message, "renewEveryMs"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.renewEveryMs = typeof message.renewEveryMs === "number" ? $BigInt(message.renewEveryMs) : $util.Long.fromBits(message.renewEveryMs.low >>> 0, message.renewEveryMs.high >>> 0, true).toBigInt();
else if (typeof message.renewEveryMs === "number")
object.renewEveryMs = options.longs === $String ? $String(message.renewEveryMs) : message.renewEveryMs;
else
object.renewEveryMs = options.longs === $String ? $util.Long.prototype.toString.call(message.renewEveryMs) : options.longs === $Number ? new $util.LongBits(message.renewEveryMs.low >>> 0, message.renewEveryMs.high >>> 0).toNumber(true) : message.renewEveryMs;
if (message.orphanMs != null && $Object.hasOwnProperty.call(message, "orphanMs"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.orphanMs = typeof message.orphanMs === "number" ? $BigInt(message.orphanMs) : $util.Long.fromBits(message.orphanMs.low >>> 0, message.orphanMs.high >>> 0, true).toBigInt();
else if (typeof message.orphanMs === "number")
object.orphanMs = options.longs === $String ? $String(message.orphanMs) : message.orphanMs;
else
object.orphanMs = options.longs === $String ? $util.Long.prototype.toString.call(message.orphanMs) : options.longs === $Number ? new $util.LongBits(message.orphanMs.low >>> 0, message.orphanMs.high >>> 0).toNumber(true) : message.orphanMs;
if (message.phaseTimeoutMs != null && $Object.hasOwnProperty.call(message, "phaseTimeoutMs"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.phaseTimeoutMs = typeof message.phaseTimeoutMs === "number" ? $BigInt(message.phaseTimeoutMs) : $util.Long.fromBits(message.phaseTimeoutMs.low >>> 0, message.phaseTimeoutMs.high >>> 0, true).toBigInt();
else if (typeof message.phaseTimeoutMs === "number")
object.phaseTimeoutMs = options.longs === $String ? $String(message.phaseTimeoutMs) : message.phaseTimeoutMs;
else
object.phaseTimeoutMs = options.longs === $String ? $util.Long.prototype.toString.call(message.phaseTimeoutMs) : options.longs === $Number ? new $util.LongBits(message.phaseTimeoutMs.low >>> 0, message.phaseTimeoutMs.high >>> 0).toNumber(true) : message.phaseTimeoutMs;
if (message.retentionMs != null && $Object.hasOwnProperty.call(message, "retentionMs"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.retentionMs = typeof message.retentionMs === "number" ? $BigInt(message.retentionMs) : $util.Long.fromBits(message.retentionMs.low >>> 0, message.retentionMs.high >>> 0, true).toBigInt();
else if (typeof message.retentionMs === "number")
object.retentionMs = options.longs === $String ? $String(message.retentionMs) : message.retentionMs;
else
object.retentionMs = options.longs === $String ? $util.Long.prototype.toString.call(message.retentionMs) : options.longs === $Number ? new $util.LongBits(message.retentionMs.low >>> 0, message.retentionMs.high >>> 0).toNumber(true) : message.retentionMs;
if (message.graceMs != null && $Object.hasOwnProperty.call(message, "graceMs"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.graceMs = typeof message.graceMs === "number" ? $BigInt(message.graceMs) : $util.Long.fromBits(message.graceMs.low >>> 0, message.graceMs.high >>> 0, true).toBigInt();
else if (typeof message.graceMs === "number")
object.graceMs = options.longs === $String ? $String(message.graceMs) : message.graceMs;
else
object.graceMs = options.longs === $String ? $util.Long.prototype.toString.call(message.graceMs) : options.longs === $Number ? new $util.LongBits(message.graceMs.low >>> 0, message.graceMs.high >>> 0).toNumber(true) : message.graceMs;
if (message.holdMs != null && $Object.hasOwnProperty.call(message, "holdMs"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.holdMs = typeof message.holdMs === "number" ? $BigInt(message.holdMs) : $util.Long.fromBits(message.holdMs.low >>> 0, message.holdMs.high >>> 0, true).toBigInt();
else if (typeof message.holdMs === "number")
object.holdMs = options.longs === $String ? $String(message.holdMs) : message.holdMs;
else
object.holdMs = options.longs === $String ? $util.Long.prototype.toString.call(message.holdMs) : options.longs === $Number ? new $util.LongBits(message.holdMs.low >>> 0, message.holdMs.high >>> 0).toNumber(true) : message.holdMs;
if (message.resultBytes != null && $Object.hasOwnProperty.call(message, "resultBytes"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.resultBytes = typeof message.resultBytes === "number" ? $BigInt(message.resultBytes) : $util.Long.fromBits(message.resultBytes.low >>> 0, message.resultBytes.high >>> 0, true).toBigInt();
else if (typeof message.resultBytes === "number")
object.resultBytes = options.longs === $String ? $String(message.resultBytes) : message.resultBytes;
else
object.resultBytes = options.longs === $String ? $util.Long.prototype.toString.call(message.resultBytes) : options.longs === $Number ? new $util.LongBits(message.resultBytes.low >>> 0, message.resultBytes.high >>> 0).toNumber(true) : message.resultBytes;
if (message.outageMs != null && $Object.hasOwnProperty.call(message, "outageMs"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.outageMs = typeof message.outageMs === "number" ? $BigInt(message.outageMs) : $util.Long.fromBits(message.outageMs.low >>> 0, message.outageMs.high >>> 0, true).toBigInt();
else if (typeof message.outageMs === "number")
object.outageMs = options.longs === $String ? $String(message.outageMs) : message.outageMs;
else
object.outageMs = options.longs === $String ? $util.Long.prototype.toString.call(message.outageMs) : options.longs === $Number ? new $util.LongBits(message.outageMs.low >>> 0, message.outageMs.high >>> 0).toNumber(true) : message.outageMs;
if (message.unattended != null && $Object.hasOwnProperty.call(message, "unattended"))
object.unattended = message.unattended;
if (message.advanceMs != null && $Object.hasOwnProperty.call(message, "advanceMs"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.advanceMs = typeof message.advanceMs === "number" ? $BigInt(message.advanceMs) : $util.Long.fromBits(message.advanceMs.low >>> 0, message.advanceMs.high >>> 0, true).toBigInt();
else if (typeof message.advanceMs === "number")
object.advanceMs = options.longs === $String ? $String(message.advanceMs) : message.advanceMs;
else
object.advanceMs = options.longs === $String ? $util.Long.prototype.toString.call(message.advanceMs) : options.longs === $Number ? new $util.LongBits(message.advanceMs.low >>> 0, message.advanceMs.high >>> 0).toNumber(true) : message.advanceMs;
return object;
};

Terms.prototype.toJSON = function() {
return Terms.toObject(this, $protobuf.util.toJSONOptions);
};

return Terms;
})();

swarm.Member = (function() {

const Member = function (properties) {
this.addrs = [];
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

Member.prototype.peer = "";
Member.prototype.index = 0;
Member.prototype.name = "";
Member.prototype.addrs = $util.emptyArray;
Member.prototype.grant = $util.newBuffer([]);
Member.prototype.replaces = null;

let $oneOfFields;

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Member.prototype, "_replaces", {
get: $util.oneOfGetter($oneOfFields = ["replaces"]),
set: $util.oneOfSetter($oneOfFields)
});

Member.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.peer != null && $Object.hasOwnProperty.call(message, "peer") && message.peer !== "")
writer.uint32(10).string(message.peer);
if (message.index != null && $Object.hasOwnProperty.call(message, "index") && message.index !== 0)
writer.uint32(16).uint32(message.index);
if (message.name != null && $Object.hasOwnProperty.call(message, "name") && message.name !== "")
writer.uint32(26).string(message.name);
if (message.addrs != null && message.addrs.length)
for (let i = 0; i < message.addrs.length; ++i)
writer.uint32(34).string(message.addrs[i]);
if (message.grant != null && $Object.hasOwnProperty.call(message, "grant") && message.grant.length)
writer.uint32(42).bytes(message.grant);
if (message.replaces != null && $Object.hasOwnProperty.call(message, "replaces"))
writer.uint32(480).uint32(message.replaces);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

Member.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.Member();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.peer = value;
else
delete message.peer;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.index = value;
else
delete message.index;
continue;
}
case 3: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.name = value;
else
delete message.name;
continue;
}
case 4: {
if (wireType !== 2)
break;
if (!(message.addrs && message.addrs.length))
message.addrs = [];
message.addrs.push(reader.stringVerify());
continue;
}
case 5: {
if (wireType !== 2)
break;
if ((value = reader.bytes()).length)
message.grant = value;
else
delete message.grant;
continue;
}
case 60: {
if (wireType !== 0)
break;
message.replaces = reader.uint32();
message._replaces = "replaces";
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

Member.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.arrays || options.defaults)
object.addrs = [];
if (options.defaults) {
object.peer = "";
object.index = 0;
object.name = "";
if (options.bytes === $String)
object.grant = "";
else {
object.grant = [];
if (options.bytes !== $Array)
object.grant = $util.newBuffer(object.grant);
}
}
if (message.peer != null && $Object.hasOwnProperty.call(message, "peer"))
object.peer = message.peer;
if (message.index != null && $Object.hasOwnProperty.call(message, "index"))
object.index = message.index;
if (message.name != null && $Object.hasOwnProperty.call(message, "name"))
object.name = message.name;
if (message.addrs && message.addrs.length) {
object.addrs = $Array(message.addrs.length);
for (let j = 0; j < message.addrs.length; ++j)
object.addrs[j] = message.addrs[j];
}
if (message.grant != null && $Object.hasOwnProperty.call(message, "grant"))
object.grant = options.bytes === $String ? $util.base64.encode(message.grant, 0, message.grant.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.grant) : message.grant;
if (message.replaces != null && $Object.hasOwnProperty.call(message, "replaces"))
object.replaces = message.replaces;
return object;
};

Member.prototype.toJSON = function() {
return Member.toObject(this, $protobuf.util.toJSONOptions);
};

return Member;
})();

swarm.Amendment = (function() {

const Amendment = function (properties) {
this.lost = [];
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

Amendment.prototype.revision = 0;
Amendment.prototype.lost = $util.emptyArray;

Amendment.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.revision != null && $Object.hasOwnProperty.call(message, "revision") && message.revision !== 0)
writer.uint32(8).uint32(message.revision);
if (message.lost != null && message.lost.length)
for (let i = 0; i < message.lost.length; ++i)
$root.swarm.Loss.encode(message.lost[i], writer.uint32(18).fork(), _depth + 1).ldelim();
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

Amendment.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.Amendment();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.revision = value;
else
delete message.revision;
continue;
}
case 2: {
if (wireType !== 2)
break;
if (!(message.lost && message.lost.length))
message.lost = [];
message.lost.push($root.swarm.Loss.decode(reader, reader.size(), $undefined, _depth + 1));
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

Amendment.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.arrays || options.defaults)
object.lost = [];
if (options.defaults)
object.revision = 0;
if (message.revision != null && $Object.hasOwnProperty.call(message, "revision"))
object.revision = message.revision;
if (message.lost && message.lost.length) {
object.lost = $Array(message.lost.length);
for (let j = 0; j < message.lost.length; ++j)
object.lost[j] = $root.swarm.Loss.toObject(message.lost[j], options, _depth + 1);
}
return object;
};

Amendment.prototype.toJSON = function() {
return Amendment.toObject(this, $protobuf.util.toJSONOptions);
};

return Amendment;
})();

swarm.CommitSplit = (function() {

const CommitSplit = function (properties) {
this.layers = [];
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

CommitSplit.prototype.layers = $util.emptyArray;
CommitSplit.prototype.data = "";
CommitSplit.prototype.firstHasData = false;

CommitSplit.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.layers != null && message.layers.length)
writer.uint32(10).uint32s(message.layers);
if (message.data != null && $Object.hasOwnProperty.call(message, "data") && message.data !== "")
writer.uint32(18).string(message.data);
if (message.firstHasData != null && $Object.hasOwnProperty.call(message, "firstHasData") && message.firstHasData !== false)
writer.uint32(24).bool(message.firstHasData);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

CommitSplit.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.CommitSplit();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType === 2) {
if (!(message.layers && message.layers.length))
message.layers = [];
reader.uint32s(message.layers);
continue;
}
if (wireType !== 0)
break;
if (!(message.layers && message.layers.length))
message.layers = [];
message.layers.push(reader.uint32());
continue;
}
case 2: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.data = value;
else
delete message.data;
continue;
}
case 3: {
if (wireType !== 0)
break;
if (value = reader.bool())
message.firstHasData = value;
else
delete message.firstHasData;
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

CommitSplit.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.arrays || options.defaults)
object.layers = [];
if (options.defaults) {
object.data = "";
object.firstHasData = false;
}
if (message.layers && message.layers.length) {
object.layers = $Array(message.layers.length);
for (let j = 0; j < message.layers.length; ++j)
object.layers[j] = message.layers[j];
}
if (message.data != null && $Object.hasOwnProperty.call(message, "data"))
object.data = message.data;
if (message.firstHasData != null && $Object.hasOwnProperty.call(message, "firstHasData"))
object.firstHasData = message.firstHasData;
return object;
};

CommitSplit.prototype.toJSON = function() {
return CommitSplit.toObject(this, $protobuf.util.toJSONOptions);
};

return CommitSplit;
})();

swarm.Commit = (function() {

const Commit = function (properties) {
this.members = [];
this.delegates = [];
this.command = [];
this.data = [];
this.storage = [];
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

Commit.prototype.job = "";
Commit.prototype.attempt = 0;
Commit.prototype.name = "";
Commit.prototype.members = $util.emptyArray;
Commit.prototype.head = "";
Commit.prototype.driver = "";
Commit.prototype.delegates = $util.emptyArray;
Commit.prototype.terms = null;
Commit.prototype.command = $util.emptyArray;
Commit.prototype.archive = null;
Commit.prototype.trace = "";
Commit.prototype.requirements = null;
Commit.prototype.perNode = false;
Commit.prototype.egress = "";
Commit.prototype.minNodes = 0;
Commit.prototype.data = $util.emptyArray;
Commit.prototype.storage = $util.emptyArray;
Commit.prototype.image = null;
Commit.prototype.relayCommit = null;
Commit.prototype.amendment = null;
Commit.prototype.split = null;
Commit.prototype.maxNodes = null;
Commit.prototype.totalGpus = null;

let $oneOfFields;

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Commit.prototype, "_relayCommit", {
get: $util.oneOfGetter($oneOfFields = ["relayCommit"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Commit.prototype, "_amendment", {
get: $util.oneOfGetter($oneOfFields = ["amendment"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Commit.prototype, "_split", {
get: $util.oneOfGetter($oneOfFields = ["split"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Commit.prototype, "_maxNodes", {
get: $util.oneOfGetter($oneOfFields = ["maxNodes"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Commit.prototype, "_totalGpus", {
get: $util.oneOfGetter($oneOfFields = ["totalGpus"]),
set: $util.oneOfSetter($oneOfFields)
});

Commit.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.job != null && $Object.hasOwnProperty.call(message, "job") && message.job !== "")
writer.uint32(10).string(message.job);
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt") && message.attempt !== 0)
writer.uint32(16).uint32(message.attempt);
if (message.name != null && $Object.hasOwnProperty.call(message, "name") && message.name !== "")
writer.uint32(26).string(message.name);
if (message.members != null && message.members.length)
for (let i = 0; i < message.members.length; ++i)
$root.swarm.Member.encode(message.members[i], writer.uint32(34).fork(), _depth + 1).ldelim();
if (message.head != null && $Object.hasOwnProperty.call(message, "head") && message.head !== "")
writer.uint32(42).string(message.head);
if (message.driver != null && $Object.hasOwnProperty.call(message, "driver") && message.driver !== "")
writer.uint32(50).string(message.driver);
if (message.delegates != null && message.delegates.length)
for (let i = 0; i < message.delegates.length; ++i)
writer.uint32(58).string(message.delegates[i]);
if (message.terms != null && $Object.hasOwnProperty.call(message, "terms"))
$root.swarm.Terms.encode(message.terms, writer.uint32(66).fork(), _depth + 1).ldelim();
if (message.command != null && message.command.length)
for (let i = 0; i < message.command.length; ++i)
writer.uint32(74).string(message.command[i]);
if (message.archive != null && $Object.hasOwnProperty.call(message, "archive"))
$root.swarm.Blob.encode(message.archive, writer.uint32(82).fork(), _depth + 1).ldelim();
if (message.trace != null && $Object.hasOwnProperty.call(message, "trace") && message.trace !== "")
writer.uint32(90).string(message.trace);
if (message.requirements != null && $Object.hasOwnProperty.call(message, "requirements"))
$root.swarm.Blob.encode(message.requirements, writer.uint32(98).fork(), _depth + 1).ldelim();
if (message.perNode != null && $Object.hasOwnProperty.call(message, "perNode") && message.perNode !== false)
writer.uint32(104).bool(message.perNode);
if (message.egress != null && $Object.hasOwnProperty.call(message, "egress") && message.egress !== "")
writer.uint32(114).string(message.egress);
if (message.minNodes != null && $Object.hasOwnProperty.call(message, "minNodes") && message.minNodes !== 0)
writer.uint32(120).uint32(message.minNodes);
if (message.data != null && message.data.length)
for (let i = 0; i < message.data.length; ++i)
$root.swarm.Dataset.encode(message.data[i], writer.uint32(130).fork(), _depth + 1).ldelim();
if (message.storage != null && message.storage.length)
for (let i = 0; i < message.storage.length; ++i)
writer.uint32(138).string(message.storage[i]);
if (message.image != null && $Object.hasOwnProperty.call(message, "image"))
$root.swarm.Dataset.encode(message.image, writer.uint32(146).fork(), _depth + 1).ldelim();
if (message.relayCommit != null && $Object.hasOwnProperty.call(message, "relayCommit"))
writer.uint32(154).bytes(message.relayCommit);
if (message.maxNodes != null && $Object.hasOwnProperty.call(message, "maxNodes"))
writer.uint32(160).uint32(message.maxNodes);
if (message.totalGpus != null && $Object.hasOwnProperty.call(message, "totalGpus"))
writer.uint32(168).uint32(message.totalGpus);
if (message.amendment != null && $Object.hasOwnProperty.call(message, "amendment"))
$root.swarm.Amendment.encode(message.amendment, writer.uint32(482).fork(), _depth + 1).ldelim();
if (message.split != null && $Object.hasOwnProperty.call(message, "split"))
$root.swarm.CommitSplit.encode(message.split, writer.uint32(882).fork(), _depth + 1).ldelim();
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

Commit.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.Commit();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.job = value;
else
delete message.job;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.attempt = value;
else
delete message.attempt;
continue;
}
case 3: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.name = value;
else
delete message.name;
continue;
}
case 4: {
if (wireType !== 2)
break;
if (!(message.members && message.members.length))
message.members = [];
message.members.push($root.swarm.Member.decode(reader, reader.size(), $undefined, _depth + 1));
continue;
}
case 5: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.head = value;
else
delete message.head;
continue;
}
case 6: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.driver = value;
else
delete message.driver;
continue;
}
case 7: {
if (wireType !== 2)
break;
if (!(message.delegates && message.delegates.length))
message.delegates = [];
message.delegates.push(reader.stringVerify());
continue;
}
case 8: {
if (wireType !== 2)
break;
message.terms = $root.swarm.Terms.decode(reader, reader.size(), $undefined, _depth + 1, message.terms);
continue;
}
case 9: {
if (wireType !== 2)
break;
if (!(message.command && message.command.length))
message.command = [];
message.command.push(reader.stringVerify());
continue;
}
case 10: {
if (wireType !== 2)
break;
message.archive = $root.swarm.Blob.decode(reader, reader.size(), $undefined, _depth + 1, message.archive);
continue;
}
case 11: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.trace = value;
else
delete message.trace;
continue;
}
case 12: {
if (wireType !== 2)
break;
message.requirements = $root.swarm.Blob.decode(reader, reader.size(), $undefined, _depth + 1, message.requirements);
continue;
}
case 13: {
if (wireType !== 0)
break;
if (value = reader.bool())
message.perNode = value;
else
delete message.perNode;
continue;
}
case 14: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.egress = value;
else
delete message.egress;
continue;
}
case 15: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.minNodes = value;
else
delete message.minNodes;
continue;
}
case 16: {
if (wireType !== 2)
break;
if (!(message.data && message.data.length))
message.data = [];
message.data.push($root.swarm.Dataset.decode(reader, reader.size(), $undefined, _depth + 1));
continue;
}
case 17: {
if (wireType !== 2)
break;
if (!(message.storage && message.storage.length))
message.storage = [];
message.storage.push(reader.stringVerify());
continue;
}
case 18: {
if (wireType !== 2)
break;
message.image = $root.swarm.Dataset.decode(reader, reader.size(), $undefined, _depth + 1, message.image);
continue;
}
case 19: {
if (wireType !== 2)
break;
message.relayCommit = reader.bytes();
message._relayCommit = "relayCommit";
continue;
}
case 60: {
if (wireType !== 2)
break;
message.amendment = $root.swarm.Amendment.decode(reader, reader.size(), $undefined, _depth + 1, message.amendment);
message._amendment = "amendment";
continue;
}
case 110: {
if (wireType !== 2)
break;
message.split = $root.swarm.CommitSplit.decode(reader, reader.size(), $undefined, _depth + 1, message.split);
message._split = "split";
continue;
}
case 20: {
if (wireType !== 0)
break;
message.maxNodes = reader.uint32();
message._maxNodes = "maxNodes";
continue;
}
case 21: {
if (wireType !== 0)
break;
message.totalGpus = reader.uint32();
message._totalGpus = "totalGpus";
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

Commit.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.arrays || options.defaults) {
object.members = [];
object.delegates = [];
object.command = [];
object.data = [];
object.storage = [];
}
if (options.defaults) {
object.job = "";
object.attempt = 0;
object.name = "";
object.head = "";
object.driver = "";
object.terms = null;
object.archive = null;
object.trace = "";
object.requirements = null;
object.perNode = false;
object.egress = "";
object.minNodes = 0;
object.image = null;
}
if (message.job != null && $Object.hasOwnProperty.call(message, "job"))
object.job = message.job;
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt"))
object.attempt = message.attempt;
if (message.name != null && $Object.hasOwnProperty.call(message, "name"))
object.name = message.name;
if (message.members && message.members.length) {
object.members = $Array(message.members.length);
for (let j = 0; j < message.members.length; ++j)
object.members[j] = $root.swarm.Member.toObject(message.members[j], options, _depth + 1);
}
if (message.head != null && $Object.hasOwnProperty.call(message, "head"))
object.head = message.head;
if (message.driver != null && $Object.hasOwnProperty.call(message, "driver"))
object.driver = message.driver;
if (message.delegates && message.delegates.length) {
object.delegates = $Array(message.delegates.length);
for (let j = 0; j < message.delegates.length; ++j)
object.delegates[j] = message.delegates[j];
}
if (message.terms != null && $Object.hasOwnProperty.call(message, "terms"))
object.terms = $root.swarm.Terms.toObject(message.terms, options, _depth + 1);
if (message.command && message.command.length) {
object.command = $Array(message.command.length);
for (let j = 0; j < message.command.length; ++j)
object.command[j] = message.command[j];
}
if (message.archive != null && $Object.hasOwnProperty.call(message, "archive"))
object.archive = $root.swarm.Blob.toObject(message.archive, options, _depth + 1);
if (message.trace != null && $Object.hasOwnProperty.call(message, "trace"))
object.trace = message.trace;
if (message.requirements != null && $Object.hasOwnProperty.call(message, "requirements"))
object.requirements = $root.swarm.Blob.toObject(message.requirements, options, _depth + 1);
if (message.perNode != null && $Object.hasOwnProperty.call(message, "perNode"))
object.perNode = message.perNode;
if (message.egress != null && $Object.hasOwnProperty.call(message, "egress"))
object.egress = message.egress;
if (message.minNodes != null && $Object.hasOwnProperty.call(message, "minNodes"))
object.minNodes = message.minNodes;
if (message.data && message.data.length) {
object.data = $Array(message.data.length);
for (let j = 0; j < message.data.length; ++j)
object.data[j] = $root.swarm.Dataset.toObject(message.data[j], options, _depth + 1);
}
if (message.storage && message.storage.length) {
object.storage = $Array(message.storage.length);
for (let j = 0; j < message.storage.length; ++j)
object.storage[j] = message.storage[j];
}
if (message.image != null && $Object.hasOwnProperty.call(message, "image"))
object.image = $root.swarm.Dataset.toObject(message.image, options, _depth + 1);
if (message.relayCommit != null && $Object.hasOwnProperty.call(message, "relayCommit"))
object.relayCommit = options.bytes === $String ? $util.base64.encode(message.relayCommit, 0, message.relayCommit.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.relayCommit) : message.relayCommit;
if (message.maxNodes != null && $Object.hasOwnProperty.call(message, "maxNodes"))
object.maxNodes = message.maxNodes;
if (message.totalGpus != null && $Object.hasOwnProperty.call(message, "totalGpus"))
object.totalGpus = message.totalGpus;
if (message.amendment != null && $Object.hasOwnProperty.call(message, "amendment"))
object.amendment = $root.swarm.Amendment.toObject(message.amendment, options, _depth + 1);
if (message.split != null && $Object.hasOwnProperty.call(message, "split"))
object.split = $root.swarm.CommitSplit.toObject(message.split, options, _depth + 1);
return object;
};

Commit.prototype.toJSON = function() {
return Commit.toObject(this, $protobuf.util.toJSONOptions);
};

return Commit;
})();

swarm.Lease = (function() {

const Lease = function (properties) {
this.units = [];
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

Lease.prototype.job = "";
Lease.prototype.attempt = 0;
Lease.prototype.requester = "";
Lease.prototype.units = $util.emptyArray;
Lease.prototype.epoch = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
Lease.prototype.ttlMs = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
Lease.prototype.termMs = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
Lease.prototype.priceMicroPerGpuHour = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
Lease.prototype.commit = "";

Lease.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.job != null && $Object.hasOwnProperty.call(message, "job") && message.job !== "")
writer.uint32(10).string(message.job);
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt") && message.attempt !== 0)
writer.uint32(16).uint32(message.attempt);
if (message.requester != null && $Object.hasOwnProperty.call(message, "requester") && message.requester !== "")
writer.uint32(26).string(message.requester);
if (message.units != null && message.units.length)
for (let i = 0; i < message.units.length; ++i)
writer.uint32(34).string(message.units[i]);
if (message.epoch != null && $Object.hasOwnProperty.call(message, "epoch") && (typeof message.epoch === "object" ? message.epoch.low || message.epoch.high : message.epoch !== 0))
writer.uint32(40).uint64(message.epoch);
if (message.ttlMs != null && $Object.hasOwnProperty.call(message, "ttlMs") && (typeof message.ttlMs === "object" ? message.ttlMs.low || message.ttlMs.high : message.ttlMs !== 0))
writer.uint32(48).uint64(message.ttlMs);
if (message.termMs != null && $Object.hasOwnProperty.call(message, "termMs") && (typeof message.termMs === "object" ? message.termMs.low || message.termMs.high : message.termMs !== 0))
writer.uint32(56).uint64(message.termMs);
if (message.priceMicroPerGpuHour != null && $Object.hasOwnProperty.call(message, "priceMicroPerGpuHour") && (typeof message.priceMicroPerGpuHour === "object" ? message.priceMicroPerGpuHour.low || message.priceMicroPerGpuHour.high : message.priceMicroPerGpuHour !== 0))
writer.uint32(64).uint64(message.priceMicroPerGpuHour);
if (message.commit != null && $Object.hasOwnProperty.call(message, "commit") && message.commit !== "")
writer.uint32(74).string(message.commit);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

Lease.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.Lease();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.job = value;
else
delete message.job;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.attempt = value;
else
delete message.attempt;
continue;
}
case 3: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.requester = value;
else
delete message.requester;
continue;
}
case 4: {
if (wireType !== 2)
break;
if (!(message.units && message.units.length))
message.units = [];
message.units.push(reader.stringVerify());
continue;
}
case 5: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.epoch = value;
else
delete message.epoch;
continue;
}
case 6: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.ttlMs = value;
else
delete message.ttlMs;
continue;
}
case 7: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.termMs = value;
else
delete message.termMs;
continue;
}
case 8: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.priceMicroPerGpuHour = value;
else
delete message.priceMicroPerGpuHour;
continue;
}
case 9: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.commit = value;
else
delete message.commit;
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

Lease.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.arrays || options.defaults)
object.units = [];
if (options.defaults) {
object.job = "";
object.attempt = 0;
object.requester = "";
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.epoch = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.epoch = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.ttlMs = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.ttlMs = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.termMs = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.termMs = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.priceMicroPerGpuHour = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.priceMicroPerGpuHour = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
object.commit = "";
}
if (message.job != null && $Object.hasOwnProperty.call(message, "job"))
object.job = message.job;
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt"))
object.attempt = message.attempt;
if (message.requester != null && $Object.hasOwnProperty.call(message, "requester"))
object.requester = message.requester;
if (message.units && message.units.length) {
object.units = $Array(message.units.length);
for (let j = 0; j < message.units.length; ++j)
object.units[j] = message.units[j];
}
if (message.epoch != null && $Object.hasOwnProperty.call(message, "epoch"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.epoch = typeof message.epoch === "number" ? $BigInt(message.epoch) : $util.Long.fromBits(message.epoch.low >>> 0, message.epoch.high >>> 0, true).toBigInt();
else if (typeof message.epoch === "number")
object.epoch = options.longs === $String ? $String(message.epoch) : message.epoch;
else
object.epoch = options.longs === $String ? $util.Long.prototype.toString.call(message.epoch) : options.longs === $Number ? new $util.LongBits(message.epoch.low >>> 0, message.epoch.high >>> 0).toNumber(true) : message.epoch;
if (message.ttlMs != null && $Object.hasOwnProperty.call(message, "ttlMs"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.ttlMs = typeof message.ttlMs === "number" ? $BigInt(message.ttlMs) : $util.Long.fromBits(message.ttlMs.low >>> 0, message.ttlMs.high >>> 0, true).toBigInt();
else if (typeof message.ttlMs === "number")
object.ttlMs = options.longs === $String ? $String(message.ttlMs) : message.ttlMs;
else
object.ttlMs = options.longs === $String ? $util.Long.prototype.toString.call(message.ttlMs) : options.longs === $Number ? new $util.LongBits(message.ttlMs.low >>> 0, message.ttlMs.high >>> 0).toNumber(true) : message.ttlMs;
if (message.termMs != null && $Object.hasOwnProperty.call(message, "termMs"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.termMs = typeof message.termMs === "number" ? $BigInt(message.termMs) : $util.Long.fromBits(message.termMs.low >>> 0, message.termMs.high >>> 0, true).toBigInt();
else if (typeof message.termMs === "number")
object.termMs = options.longs === $String ? $String(message.termMs) : message.termMs;
else
object.termMs = options.longs === $String ? $util.Long.prototype.toString.call(message.termMs) : options.longs === $Number ? new $util.LongBits(message.termMs.low >>> 0, message.termMs.high >>> 0).toNumber(true) : message.termMs;
if (message.priceMicroPerGpuHour != null && $Object.hasOwnProperty.call(message, "priceMicroPerGpuHour"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.priceMicroPerGpuHour = typeof message.priceMicroPerGpuHour === "number" ? $BigInt(message.priceMicroPerGpuHour) : $util.Long.fromBits(message.priceMicroPerGpuHour.low >>> 0, message.priceMicroPerGpuHour.high >>> 0, true).toBigInt();
else if (typeof message.priceMicroPerGpuHour === "number")
object.priceMicroPerGpuHour = options.longs === $String ? $String(message.priceMicroPerGpuHour) : message.priceMicroPerGpuHour;
else
object.priceMicroPerGpuHour = options.longs === $String ? $util.Long.prototype.toString.call(message.priceMicroPerGpuHour) : options.longs === $Number ? new $util.LongBits(message.priceMicroPerGpuHour.low >>> 0, message.priceMicroPerGpuHour.high >>> 0).toNumber(true) : message.priceMicroPerGpuHour;
if (message.commit != null && $Object.hasOwnProperty.call(message, "commit"))
object.commit = message.commit;
return object;
};

Lease.prototype.toJSON = function() {
return Lease.toObject(this, $protobuf.util.toJSONOptions);
};

return Lease;
})();

swarm.Endpoint = (function() {

const Endpoint = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

Endpoint.prototype.address = "";
Endpoint.prototype.port = 0;

Endpoint.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.address != null && $Object.hasOwnProperty.call(message, "address") && message.address !== "")
writer.uint32(10).string(message.address);
if (message.port != null && $Object.hasOwnProperty.call(message, "port") && message.port !== 0)
writer.uint32(16).uint32(message.port);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

Endpoint.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.Endpoint();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.address = value;
else
delete message.address;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.port = value;
else
delete message.port;
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

Endpoint.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
object.address = "";
object.port = 0;
}
if (message.address != null && $Object.hasOwnProperty.call(message, "address"))
object.address = message.address;
if (message.port != null && $Object.hasOwnProperty.call(message, "port"))
object.port = message.port;
return object;
};

Endpoint.prototype.toJSON = function() {
return Endpoint.toObject(this, $protobuf.util.toJSONOptions);
};

return Endpoint;
})();

swarm.RelayPoint = (function() {

const RelayPoint = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

RelayPoint.prototype.peer = "";
RelayPoint.prototype.address = "";
RelayPoint.prototype.port = 0;
RelayPoint.prototype.rttUs = 0;

RelayPoint.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.peer != null && $Object.hasOwnProperty.call(message, "peer") && message.peer !== "")
writer.uint32(10).string(message.peer);
if (message.address != null && $Object.hasOwnProperty.call(message, "address") && message.address !== "")
writer.uint32(18).string(message.address);
if (message.port != null && $Object.hasOwnProperty.call(message, "port") && message.port !== 0)
writer.uint32(24).uint32(message.port);
if (message.rttUs != null && $Object.hasOwnProperty.call(message, "rttUs") && message.rttUs !== 0)
writer.uint32(32).uint32(message.rttUs);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

RelayPoint.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.RelayPoint();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.peer = value;
else
delete message.peer;
continue;
}
case 2: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.address = value;
else
delete message.address;
continue;
}
case 3: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.port = value;
else
delete message.port;
continue;
}
case 4: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.rttUs = value;
else
delete message.rttUs;
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

RelayPoint.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
object.peer = "";
object.address = "";
object.port = 0;
object.rttUs = 0;
}
if (message.peer != null && $Object.hasOwnProperty.call(message, "peer"))
object.peer = message.peer;
if (message.address != null && $Object.hasOwnProperty.call(message, "address"))
object.address = message.address;
if (message.port != null && $Object.hasOwnProperty.call(message, "port"))
object.port = message.port;
if (message.rttUs != null && $Object.hasOwnProperty.call(message, "rttUs"))
object.rttUs = message.rttUs;
return object;
};

RelayPoint.prototype.toJSON = function() {
return RelayPoint.toObject(this, $protobuf.util.toJSONOptions);
};

return RelayPoint;
})();

swarm.RelayList = (function() {

const RelayList = function (properties) {
this.relays = [];
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

RelayList.prototype.relays = $util.emptyArray;

RelayList.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.relays != null && message.relays.length)
for (let i = 0; i < message.relays.length; ++i)
$root.swarm.RelayPoint.encode(message.relays[i], writer.uint32(10).fork(), _depth + 1).ldelim();
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

RelayList.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.RelayList();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if (!(message.relays && message.relays.length))
message.relays = [];
message.relays.push($root.swarm.RelayPoint.decode(reader, reader.size(), $undefined, _depth + 1));
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

RelayList.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.arrays || options.defaults)
object.relays = [];
if (message.relays && message.relays.length) {
object.relays = $Array(message.relays.length);
for (let j = 0; j < message.relays.length; ++j)
object.relays[j] = $root.swarm.RelayPoint.toObject(message.relays[j], options, _depth + 1);
}
return object;
};

RelayList.prototype.toJSON = function() {
return RelayList.toObject(this, $protobuf.util.toJSONOptions);
};

return RelayList;
})();

swarm.TunnelOffer = (function() {

const TunnelOffer = function (properties) {
this.endpoints = [];
this.relays = [];
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

TunnelOffer.prototype.job = "";
TunnelOffer.prototype.attempt = 0;
TunnelOffer.prototype.epoch = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
TunnelOffer.prototype.publicKey = $util.newBuffer([]);
TunnelOffer.prototype.endpoints = $util.emptyArray;
TunnelOffer.prototype.presharedKey = $util.newBuffer([]);
TunnelOffer.prototype.token = $util.newBuffer([]);
TunnelOffer.prototype.relays = $util.emptyArray;
TunnelOffer.prototype.paths = 0;
TunnelOffer.prototype.streams = null;

let $oneOfFields;

// Virtual OneOf for proto3 optional field
$Object.defineProperty(TunnelOffer.prototype, "_streams", {
get: $util.oneOfGetter($oneOfFields = ["streams"]),
set: $util.oneOfSetter($oneOfFields)
});

TunnelOffer.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.job != null && $Object.hasOwnProperty.call(message, "job") && message.job !== "")
writer.uint32(10).string(message.job);
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt") && message.attempt !== 0)
writer.uint32(16).uint32(message.attempt);
if (message.epoch != null && $Object.hasOwnProperty.call(message, "epoch") && (typeof message.epoch === "object" ? message.epoch.low || message.epoch.high : message.epoch !== 0))
writer.uint32(24).uint64(message.epoch);
if (message.publicKey != null && $Object.hasOwnProperty.call(message, "publicKey") && message.publicKey.length)
writer.uint32(34).bytes(message.publicKey);
if (message.endpoints != null && message.endpoints.length)
for (let i = 0; i < message.endpoints.length; ++i)
$root.swarm.Endpoint.encode(message.endpoints[i], writer.uint32(42).fork(), _depth + 1).ldelim();
if (message.presharedKey != null && $Object.hasOwnProperty.call(message, "presharedKey") && message.presharedKey.length)
writer.uint32(50).bytes(message.presharedKey);
if (message.token != null && $Object.hasOwnProperty.call(message, "token") && message.token.length)
writer.uint32(58).bytes(message.token);
if (message.relays != null && message.relays.length)
for (let i = 0; i < message.relays.length; ++i)
$root.swarm.RelayPoint.encode(message.relays[i], writer.uint32(66).fork(), _depth + 1).ldelim();
if (message.paths != null && $Object.hasOwnProperty.call(message, "paths") && message.paths !== 0)
writer.uint32(72).uint32(message.paths);
if (message.streams != null && $Object.hasOwnProperty.call(message, "streams"))
writer.uint32(816).uint32(message.streams);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

TunnelOffer.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.TunnelOffer();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.job = value;
else
delete message.job;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.attempt = value;
else
delete message.attempt;
continue;
}
case 3: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.epoch = value;
else
delete message.epoch;
continue;
}
case 4: {
if (wireType !== 2)
break;
if ((value = reader.bytes()).length)
message.publicKey = value;
else
delete message.publicKey;
continue;
}
case 5: {
if (wireType !== 2)
break;
if (!(message.endpoints && message.endpoints.length))
message.endpoints = [];
message.endpoints.push($root.swarm.Endpoint.decode(reader, reader.size(), $undefined, _depth + 1));
continue;
}
case 6: {
if (wireType !== 2)
break;
if ((value = reader.bytes()).length)
message.presharedKey = value;
else
delete message.presharedKey;
continue;
}
case 7: {
if (wireType !== 2)
break;
if ((value = reader.bytes()).length)
message.token = value;
else
delete message.token;
continue;
}
case 8: {
if (wireType !== 2)
break;
if (!(message.relays && message.relays.length))
message.relays = [];
message.relays.push($root.swarm.RelayPoint.decode(reader, reader.size(), $undefined, _depth + 1));
continue;
}
case 9: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.paths = value;
else
delete message.paths;
continue;
}
case 102: {
if (wireType !== 0)
break;
message.streams = reader.uint32();
message._streams = "streams";
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

TunnelOffer.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.arrays || options.defaults) {
object.endpoints = [];
object.relays = [];
}
if (options.defaults) {
object.job = "";
object.attempt = 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.epoch = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.epoch = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
if (options.bytes === $String)
object.publicKey = "";
else {
object.publicKey = [];
if (options.bytes !== $Array)
object.publicKey = $util.newBuffer(object.publicKey);
}
if (options.bytes === $String)
object.presharedKey = "";
else {
object.presharedKey = [];
if (options.bytes !== $Array)
object.presharedKey = $util.newBuffer(object.presharedKey);
}
if (options.bytes === $String)
object.token = "";
else {
object.token = [];
if (options.bytes !== $Array)
object.token = $util.newBuffer(object.token);
}
object.paths = 0;
}
if (message.job != null && $Object.hasOwnProperty.call(message, "job"))
object.job = message.job;
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt"))
object.attempt = message.attempt;
if (message.epoch != null && $Object.hasOwnProperty.call(message, "epoch"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.epoch = typeof message.epoch === "number" ? $BigInt(message.epoch) : $util.Long.fromBits(message.epoch.low >>> 0, message.epoch.high >>> 0, true).toBigInt();
else if (typeof message.epoch === "number")
object.epoch = options.longs === $String ? $String(message.epoch) : message.epoch;
else
object.epoch = options.longs === $String ? $util.Long.prototype.toString.call(message.epoch) : options.longs === $Number ? new $util.LongBits(message.epoch.low >>> 0, message.epoch.high >>> 0).toNumber(true) : message.epoch;
if (message.publicKey != null && $Object.hasOwnProperty.call(message, "publicKey"))
object.publicKey = options.bytes === $String ? $util.base64.encode(message.publicKey, 0, message.publicKey.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.publicKey) : message.publicKey;
if (message.endpoints && message.endpoints.length) {
object.endpoints = $Array(message.endpoints.length);
for (let j = 0; j < message.endpoints.length; ++j)
object.endpoints[j] = $root.swarm.Endpoint.toObject(message.endpoints[j], options, _depth + 1);
}
if (message.presharedKey != null && $Object.hasOwnProperty.call(message, "presharedKey"))
object.presharedKey = options.bytes === $String ? $util.base64.encode(message.presharedKey, 0, message.presharedKey.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.presharedKey) : message.presharedKey;
if (message.token != null && $Object.hasOwnProperty.call(message, "token"))
object.token = options.bytes === $String ? $util.base64.encode(message.token, 0, message.token.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.token) : message.token;
if (message.relays && message.relays.length) {
object.relays = $Array(message.relays.length);
for (let j = 0; j < message.relays.length; ++j)
object.relays[j] = $root.swarm.RelayPoint.toObject(message.relays[j], options, _depth + 1);
}
if (message.paths != null && $Object.hasOwnProperty.call(message, "paths"))
object.paths = message.paths;
if (message.streams != null && $Object.hasOwnProperty.call(message, "streams"))
object.streams = message.streams;
return object;
};

TunnelOffer.prototype.toJSON = function() {
return TunnelOffer.toObject(this, $protobuf.util.toJSONOptions);
};

return TunnelOffer;
})();

swarm.TunnelAnswer = (function() {

const TunnelAnswer = function (properties) {
this.endpoints = [];
this.relays = [];
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

TunnelAnswer.prototype.job = "";
TunnelAnswer.prototype.attempt = 0;
TunnelAnswer.prototype.epoch = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
TunnelAnswer.prototype.publicKey = $util.newBuffer([]);
TunnelAnswer.prototype.endpoints = $util.emptyArray;
TunnelAnswer.prototype.token = $util.newBuffer([]);
TunnelAnswer.prototype.relays = $util.emptyArray;
TunnelAnswer.prototype.paths = 0;
TunnelAnswer.prototype.streams = null;

let $oneOfFields;

// Virtual OneOf for proto3 optional field
$Object.defineProperty(TunnelAnswer.prototype, "_streams", {
get: $util.oneOfGetter($oneOfFields = ["streams"]),
set: $util.oneOfSetter($oneOfFields)
});

TunnelAnswer.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.job != null && $Object.hasOwnProperty.call(message, "job") && message.job !== "")
writer.uint32(10).string(message.job);
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt") && message.attempt !== 0)
writer.uint32(16).uint32(message.attempt);
if (message.epoch != null && $Object.hasOwnProperty.call(message, "epoch") && (typeof message.epoch === "object" ? message.epoch.low || message.epoch.high : message.epoch !== 0))
writer.uint32(24).uint64(message.epoch);
if (message.publicKey != null && $Object.hasOwnProperty.call(message, "publicKey") && message.publicKey.length)
writer.uint32(34).bytes(message.publicKey);
if (message.endpoints != null && message.endpoints.length)
for (let i = 0; i < message.endpoints.length; ++i)
$root.swarm.Endpoint.encode(message.endpoints[i], writer.uint32(42).fork(), _depth + 1).ldelim();
if (message.token != null && $Object.hasOwnProperty.call(message, "token") && message.token.length)
writer.uint32(50).bytes(message.token);
if (message.relays != null && message.relays.length)
for (let i = 0; i < message.relays.length; ++i)
$root.swarm.RelayPoint.encode(message.relays[i], writer.uint32(58).fork(), _depth + 1).ldelim();
if (message.paths != null && $Object.hasOwnProperty.call(message, "paths") && message.paths !== 0)
writer.uint32(64).uint32(message.paths);
if (message.streams != null && $Object.hasOwnProperty.call(message, "streams"))
writer.uint32(816).uint32(message.streams);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

TunnelAnswer.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.TunnelAnswer();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.job = value;
else
delete message.job;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.attempt = value;
else
delete message.attempt;
continue;
}
case 3: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.epoch = value;
else
delete message.epoch;
continue;
}
case 4: {
if (wireType !== 2)
break;
if ((value = reader.bytes()).length)
message.publicKey = value;
else
delete message.publicKey;
continue;
}
case 5: {
if (wireType !== 2)
break;
if (!(message.endpoints && message.endpoints.length))
message.endpoints = [];
message.endpoints.push($root.swarm.Endpoint.decode(reader, reader.size(), $undefined, _depth + 1));
continue;
}
case 6: {
if (wireType !== 2)
break;
if ((value = reader.bytes()).length)
message.token = value;
else
delete message.token;
continue;
}
case 7: {
if (wireType !== 2)
break;
if (!(message.relays && message.relays.length))
message.relays = [];
message.relays.push($root.swarm.RelayPoint.decode(reader, reader.size(), $undefined, _depth + 1));
continue;
}
case 8: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.paths = value;
else
delete message.paths;
continue;
}
case 102: {
if (wireType !== 0)
break;
message.streams = reader.uint32();
message._streams = "streams";
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

TunnelAnswer.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.arrays || options.defaults) {
object.endpoints = [];
object.relays = [];
}
if (options.defaults) {
object.job = "";
object.attempt = 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.epoch = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.epoch = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
if (options.bytes === $String)
object.publicKey = "";
else {
object.publicKey = [];
if (options.bytes !== $Array)
object.publicKey = $util.newBuffer(object.publicKey);
}
if (options.bytes === $String)
object.token = "";
else {
object.token = [];
if (options.bytes !== $Array)
object.token = $util.newBuffer(object.token);
}
object.paths = 0;
}
if (message.job != null && $Object.hasOwnProperty.call(message, "job"))
object.job = message.job;
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt"))
object.attempt = message.attempt;
if (message.epoch != null && $Object.hasOwnProperty.call(message, "epoch"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.epoch = typeof message.epoch === "number" ? $BigInt(message.epoch) : $util.Long.fromBits(message.epoch.low >>> 0, message.epoch.high >>> 0, true).toBigInt();
else if (typeof message.epoch === "number")
object.epoch = options.longs === $String ? $String(message.epoch) : message.epoch;
else
object.epoch = options.longs === $String ? $util.Long.prototype.toString.call(message.epoch) : options.longs === $Number ? new $util.LongBits(message.epoch.low >>> 0, message.epoch.high >>> 0).toNumber(true) : message.epoch;
if (message.publicKey != null && $Object.hasOwnProperty.call(message, "publicKey"))
object.publicKey = options.bytes === $String ? $util.base64.encode(message.publicKey, 0, message.publicKey.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.publicKey) : message.publicKey;
if (message.endpoints && message.endpoints.length) {
object.endpoints = $Array(message.endpoints.length);
for (let j = 0; j < message.endpoints.length; ++j)
object.endpoints[j] = $root.swarm.Endpoint.toObject(message.endpoints[j], options, _depth + 1);
}
if (message.token != null && $Object.hasOwnProperty.call(message, "token"))
object.token = options.bytes === $String ? $util.base64.encode(message.token, 0, message.token.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.token) : message.token;
if (message.relays && message.relays.length) {
object.relays = $Array(message.relays.length);
for (let j = 0; j < message.relays.length; ++j)
object.relays[j] = $root.swarm.RelayPoint.toObject(message.relays[j], options, _depth + 1);
}
if (message.paths != null && $Object.hasOwnProperty.call(message, "paths"))
object.paths = message.paths;
if (message.streams != null && $Object.hasOwnProperty.call(message, "streams"))
object.streams = message.streams;
return object;
};

TunnelAnswer.prototype.toJSON = function() {
return TunnelAnswer.toObject(this, $protobuf.util.toJSONOptions);
};

return TunnelAnswer;
})();

swarm.Ready = (function() {

const Ready = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

Ready.prototype.job = "";
Ready.prototype.attempt = 0;
Ready.prototype.epoch = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
Ready.prototype.lease = $util.newBuffer([]);

Ready.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.job != null && $Object.hasOwnProperty.call(message, "job") && message.job !== "")
writer.uint32(10).string(message.job);
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt") && message.attempt !== 0)
writer.uint32(16).uint32(message.attempt);
if (message.epoch != null && $Object.hasOwnProperty.call(message, "epoch") && (typeof message.epoch === "object" ? message.epoch.low || message.epoch.high : message.epoch !== 0))
writer.uint32(24).uint64(message.epoch);
if (message.lease != null && $Object.hasOwnProperty.call(message, "lease") && message.lease.length)
writer.uint32(34).bytes(message.lease);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

Ready.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.Ready();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.job = value;
else
delete message.job;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.attempt = value;
else
delete message.attempt;
continue;
}
case 3: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.epoch = value;
else
delete message.epoch;
continue;
}
case 4: {
if (wireType !== 2)
break;
if ((value = reader.bytes()).length)
message.lease = value;
else
delete message.lease;
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

Ready.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
object.job = "";
object.attempt = 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.epoch = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.epoch = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
if (options.bytes === $String)
object.lease = "";
else {
object.lease = [];
if (options.bytes !== $Array)
object.lease = $util.newBuffer(object.lease);
}
}
if (message.job != null && $Object.hasOwnProperty.call(message, "job"))
object.job = message.job;
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt"))
object.attempt = message.attempt;
if (message.epoch != null && $Object.hasOwnProperty.call(message, "epoch"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.epoch = typeof message.epoch === "number" ? $BigInt(message.epoch) : $util.Long.fromBits(message.epoch.low >>> 0, message.epoch.high >>> 0, true).toBigInt();
else if (typeof message.epoch === "number")
object.epoch = options.longs === $String ? $String(message.epoch) : message.epoch;
else
object.epoch = options.longs === $String ? $util.Long.prototype.toString.call(message.epoch) : options.longs === $Number ? new $util.LongBits(message.epoch.low >>> 0, message.epoch.high >>> 0).toNumber(true) : message.epoch;
if (message.lease != null && $Object.hasOwnProperty.call(message, "lease"))
object.lease = options.bytes === $String ? $util.base64.encode(message.lease, 0, message.lease.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.lease) : message.lease;
return object;
};

Ready.prototype.toJSON = function() {
return Ready.toObject(this, $protobuf.util.toJSONOptions);
};

return Ready;
})();

swarm.Withdraw = (function() {

const Withdraw = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

Withdraw.prototype.job = "";
Withdraw.prototype.attempt = 0;
Withdraw.prototype.epoch = $util.Long ? $util.Long.fromBits(0,0,true) : 0;

Withdraw.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.job != null && $Object.hasOwnProperty.call(message, "job") && message.job !== "")
writer.uint32(10).string(message.job);
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt") && message.attempt !== 0)
writer.uint32(16).uint32(message.attempt);
if (message.epoch != null && $Object.hasOwnProperty.call(message, "epoch") && (typeof message.epoch === "object" ? message.epoch.low || message.epoch.high : message.epoch !== 0))
writer.uint32(24).uint64(message.epoch);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

Withdraw.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.Withdraw();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.job = value;
else
delete message.job;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.attempt = value;
else
delete message.attempt;
continue;
}
case 3: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.epoch = value;
else
delete message.epoch;
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

Withdraw.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
object.job = "";
object.attempt = 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.epoch = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.epoch = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
}
if (message.job != null && $Object.hasOwnProperty.call(message, "job"))
object.job = message.job;
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt"))
object.attempt = message.attempt;
if (message.epoch != null && $Object.hasOwnProperty.call(message, "epoch"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.epoch = typeof message.epoch === "number" ? $BigInt(message.epoch) : $util.Long.fromBits(message.epoch.low >>> 0, message.epoch.high >>> 0, true).toBigInt();
else if (typeof message.epoch === "number")
object.epoch = options.longs === $String ? $String(message.epoch) : message.epoch;
else
object.epoch = options.longs === $String ? $util.Long.prototype.toString.call(message.epoch) : options.longs === $Number ? new $util.LongBits(message.epoch.low >>> 0, message.epoch.high >>> 0).toNumber(true) : message.epoch;
return object;
};

Withdraw.prototype.toJSON = function() {
return Withdraw.toObject(this, $protobuf.util.toJSONOptions);
};

return Withdraw;
})();

swarm.Withdrawn = (function() {

const Withdrawn = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

Withdrawn.prototype.job = "";
Withdrawn.prototype.attempt = 0;

Withdrawn.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.job != null && $Object.hasOwnProperty.call(message, "job") && message.job !== "")
writer.uint32(10).string(message.job);
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt") && message.attempt !== 0)
writer.uint32(16).uint32(message.attempt);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

Withdrawn.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.Withdrawn();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.job = value;
else
delete message.job;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.attempt = value;
else
delete message.attempt;
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

Withdrawn.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
object.job = "";
object.attempt = 0;
}
if (message.job != null && $Object.hasOwnProperty.call(message, "job"))
object.job = message.job;
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt"))
object.attempt = message.attempt;
return object;
};

Withdrawn.prototype.toJSON = function() {
return Withdrawn.toObject(this, $protobuf.util.toJSONOptions);
};

return Withdrawn;
})();

swarm.Started = (function() {

const Started = function (properties) {
this.leases = [];
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

Started.prototype.job = "";
Started.prototype.attempt = 0;
Started.prototype.leases = $util.emptyArray;
Started.prototype.holdMs = $util.Long ? $util.Long.fromBits(0,0,true) : 0;

Started.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.job != null && $Object.hasOwnProperty.call(message, "job") && message.job !== "")
writer.uint32(10).string(message.job);
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt") && message.attempt !== 0)
writer.uint32(16).uint32(message.attempt);
if (message.leases != null && message.leases.length)
for (let i = 0; i < message.leases.length; ++i)
writer.uint32(26).bytes(message.leases[i]);
if (message.holdMs != null && $Object.hasOwnProperty.call(message, "holdMs") && (typeof message.holdMs === "object" ? message.holdMs.low || message.holdMs.high : message.holdMs !== 0))
writer.uint32(32).uint64(message.holdMs);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

Started.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.Started();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.job = value;
else
delete message.job;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.attempt = value;
else
delete message.attempt;
continue;
}
case 3: {
if (wireType !== 2)
break;
if (!(message.leases && message.leases.length))
message.leases = [];
message.leases.push(reader.bytes());
continue;
}
case 4: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.holdMs = value;
else
delete message.holdMs;
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

Started.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.arrays || options.defaults)
object.leases = [];
if (options.defaults) {
object.job = "";
object.attempt = 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.holdMs = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.holdMs = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
}
if (message.job != null && $Object.hasOwnProperty.call(message, "job"))
object.job = message.job;
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt"))
object.attempt = message.attempt;
if (message.leases && message.leases.length) {
object.leases = $Array(message.leases.length);
for (let j = 0; j < message.leases.length; ++j)
object.leases[j] = options.bytes === $String ? $util.base64.encode(message.leases[j], 0, message.leases[j].length) : options.bytes === $Array ? $Array.prototype.slice.call(message.leases[j]) : message.leases[j];
}
if (message.holdMs != null && $Object.hasOwnProperty.call(message, "holdMs"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.holdMs = typeof message.holdMs === "number" ? $BigInt(message.holdMs) : $util.Long.fromBits(message.holdMs.low >>> 0, message.holdMs.high >>> 0, true).toBigInt();
else if (typeof message.holdMs === "number")
object.holdMs = options.longs === $String ? $String(message.holdMs) : message.holdMs;
else
object.holdMs = options.longs === $String ? $util.Long.prototype.toString.call(message.holdMs) : options.longs === $Number ? new $util.LongBits(message.holdMs.low >>> 0, message.holdMs.high >>> 0).toNumber(true) : message.holdMs;
return object;
};

Started.prototype.toJSON = function() {
return Started.toObject(this, $protobuf.util.toJSONOptions);
};

return Started;
})();

swarm.Heartbeat = (function() {

const Heartbeat = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

Heartbeat.prototype.job = "";
Heartbeat.prototype.attempt = 0;
Heartbeat.prototype.epoch = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
Heartbeat.prototype.count = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
Heartbeat.prototype.stored = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
Heartbeat.prototype.preparing = null;
Heartbeat.prototype.held = null;
Heartbeat.prototype.leavingMs = null;
Heartbeat.prototype.hearsLead = null;
Heartbeat.prototype.stopping = null;
Heartbeat.prototype.stopCode = null;
Heartbeat.prototype.checkpointAttempt = null;
Heartbeat.prototype.givesUp = null;
Heartbeat.prototype.nodesWanted = null;
Heartbeat.prototype.endsInMs = null;
Heartbeat.prototype.contention = null;
Heartbeat.prototype.unitsInUse = null;

let $oneOfFields;

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Heartbeat.prototype, "_preparing", {
get: $util.oneOfGetter($oneOfFields = ["preparing"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Heartbeat.prototype, "_leavingMs", {
get: $util.oneOfGetter($oneOfFields = ["leavingMs"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Heartbeat.prototype, "_hearsLead", {
get: $util.oneOfGetter($oneOfFields = ["hearsLead"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Heartbeat.prototype, "_stopping", {
get: $util.oneOfGetter($oneOfFields = ["stopping"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Heartbeat.prototype, "_stopCode", {
get: $util.oneOfGetter($oneOfFields = ["stopCode"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Heartbeat.prototype, "_checkpointAttempt", {
get: $util.oneOfGetter($oneOfFields = ["checkpointAttempt"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Heartbeat.prototype, "_givesUp", {
get: $util.oneOfGetter($oneOfFields = ["givesUp"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Heartbeat.prototype, "_nodesWanted", {
get: $util.oneOfGetter($oneOfFields = ["nodesWanted"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Heartbeat.prototype, "_endsInMs", {
get: $util.oneOfGetter($oneOfFields = ["endsInMs"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Heartbeat.prototype, "_contention", {
get: $util.oneOfGetter($oneOfFields = ["contention"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Heartbeat.prototype, "_unitsInUse", {
get: $util.oneOfGetter($oneOfFields = ["unitsInUse"]),
set: $util.oneOfSetter($oneOfFields)
});

Heartbeat.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.job != null && $Object.hasOwnProperty.call(message, "job") && message.job !== "")
writer.uint32(10).string(message.job);
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt") && message.attempt !== 0)
writer.uint32(16).uint32(message.attempt);
if (message.epoch != null && $Object.hasOwnProperty.call(message, "epoch") && (typeof message.epoch === "object" ? message.epoch.low || message.epoch.high : message.epoch !== 0))
writer.uint32(24).uint64(message.epoch);
if (message.count != null && $Object.hasOwnProperty.call(message, "count") && (typeof message.count === "object" ? message.count.low || message.count.high : message.count !== 0))
writer.uint32(32).uint64(message.count);
if (message.stored != null && $Object.hasOwnProperty.call(message, "stored") && (typeof message.stored === "object" ? message.stored.low || message.stored.high : message.stored !== 0))
writer.uint32(40).uint64(message.stored);
if (message.preparing != null && $Object.hasOwnProperty.call(message, "preparing"))
writer.uint32(50).string(message.preparing);
if (message.held != null && $Object.hasOwnProperty.call(message, "held"))
$root.swarm.Held.encode(message.held, writer.uint32(58).fork(), _depth + 1).ldelim();
if (message.leavingMs != null && $Object.hasOwnProperty.call(message, "leavingMs"))
writer.uint32(64).uint64(message.leavingMs);
if (message.hearsLead != null && $Object.hasOwnProperty.call(message, "hearsLead"))
writer.uint32(72).bool(message.hearsLead);
if (message.stopping != null && $Object.hasOwnProperty.call(message, "stopping"))
writer.uint32(80).bool(message.stopping);
if (message.givesUp != null && $Object.hasOwnProperty.call(message, "givesUp"))
writer.uint32(160).bool(message.givesUp);
if (message.nodesWanted != null && $Object.hasOwnProperty.call(message, "nodesWanted"))
writer.uint32(168).uint32(message.nodesWanted);
if (message.endsInMs != null && $Object.hasOwnProperty.call(message, "endsInMs"))
writer.uint32(176).uint64(message.endsInMs);
if (message.contention != null && $Object.hasOwnProperty.call(message, "contention"))
$root.swarm.Contention.encode(message.contention, writer.uint32(322).fork(), _depth + 1).ldelim();
if (message.unitsInUse != null && $Object.hasOwnProperty.call(message, "unitsInUse"))
writer.uint32(336).uint32(message.unitsInUse);
if (message.stopCode != null && $Object.hasOwnProperty.call(message, "stopCode"))
writer.uint32(362).string(message.stopCode);
if (message.checkpointAttempt != null && $Object.hasOwnProperty.call(message, "checkpointAttempt"))
writer.uint32(1360).uint32(message.checkpointAttempt);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

Heartbeat.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.Heartbeat();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.job = value;
else
delete message.job;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.attempt = value;
else
delete message.attempt;
continue;
}
case 3: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.epoch = value;
else
delete message.epoch;
continue;
}
case 4: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.count = value;
else
delete message.count;
continue;
}
case 5: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.stored = value;
else
delete message.stored;
continue;
}
case 6: {
if (wireType !== 2)
break;
message.preparing = reader.stringVerify();
message._preparing = "preparing";
continue;
}
case 7: {
if (wireType !== 2)
break;
message.held = $root.swarm.Held.decode(reader, reader.size(), $undefined, _depth + 1, message.held);
continue;
}
case 8: {
if (wireType !== 0)
break;
message.leavingMs = reader.uint64();
message._leavingMs = "leavingMs";
continue;
}
case 9: {
if (wireType !== 0)
break;
message.hearsLead = reader.bool();
message._hearsLead = "hearsLead";
continue;
}
case 10: {
if (wireType !== 0)
break;
message.stopping = reader.bool();
message._stopping = "stopping";
continue;
}
case 45: {
if (wireType !== 2)
break;
message.stopCode = reader.stringVerify();
message._stopCode = "stopCode";
continue;
}
case 170: {
if (wireType !== 0)
break;
message.checkpointAttempt = reader.uint32();
message._checkpointAttempt = "checkpointAttempt";
continue;
}
case 20: {
if (wireType !== 0)
break;
message.givesUp = reader.bool();
message._givesUp = "givesUp";
continue;
}
case 21: {
if (wireType !== 0)
break;
message.nodesWanted = reader.uint32();
message._nodesWanted = "nodesWanted";
continue;
}
case 22: {
if (wireType !== 0)
break;
message.endsInMs = reader.uint64();
message._endsInMs = "endsInMs";
continue;
}
case 40: {
if (wireType !== 2)
break;
message.contention = $root.swarm.Contention.decode(reader, reader.size(), $undefined, _depth + 1, message.contention);
message._contention = "contention";
continue;
}
case 42: {
if (wireType !== 0)
break;
message.unitsInUse = reader.uint32();
message._unitsInUse = "unitsInUse";
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

Heartbeat.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
object.job = "";
object.attempt = 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.epoch = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.epoch = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.count = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.count = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.stored = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.stored = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
object.held = null;
}
if (message.job != null && $Object.hasOwnProperty.call(message, "job"))
object.job = message.job;
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt"))
object.attempt = message.attempt;
if (message.epoch != null && $Object.hasOwnProperty.call(message, "epoch"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.epoch = typeof message.epoch === "number" ? $BigInt(message.epoch) : $util.Long.fromBits(message.epoch.low >>> 0, message.epoch.high >>> 0, true).toBigInt();
else if (typeof message.epoch === "number")
object.epoch = options.longs === $String ? $String(message.epoch) : message.epoch;
else
object.epoch = options.longs === $String ? $util.Long.prototype.toString.call(message.epoch) : options.longs === $Number ? new $util.LongBits(message.epoch.low >>> 0, message.epoch.high >>> 0).toNumber(true) : message.epoch;
if (message.count != null && $Object.hasOwnProperty.call(message, "count"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.count = typeof message.count === "number" ? $BigInt(message.count) : $util.Long.fromBits(message.count.low >>> 0, message.count.high >>> 0, true).toBigInt();
else if (typeof message.count === "number")
object.count = options.longs === $String ? $String(message.count) : message.count;
else
object.count = options.longs === $String ? $util.Long.prototype.toString.call(message.count) : options.longs === $Number ? new $util.LongBits(message.count.low >>> 0, message.count.high >>> 0).toNumber(true) : message.count;
if (message.stored != null && $Object.hasOwnProperty.call(message, "stored"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.stored = typeof message.stored === "number" ? $BigInt(message.stored) : $util.Long.fromBits(message.stored.low >>> 0, message.stored.high >>> 0, true).toBigInt();
else if (typeof message.stored === "number")
object.stored = options.longs === $String ? $String(message.stored) : message.stored;
else
object.stored = options.longs === $String ? $util.Long.prototype.toString.call(message.stored) : options.longs === $Number ? new $util.LongBits(message.stored.low >>> 0, message.stored.high >>> 0).toNumber(true) : message.stored;
if (message.preparing != null && $Object.hasOwnProperty.call(message, "preparing"))
object.preparing = message.preparing;
if (message.held != null && $Object.hasOwnProperty.call(message, "held"))
object.held = $root.swarm.Held.toObject(message.held, options, _depth + 1);
if (message.leavingMs != null && $Object.hasOwnProperty.call(message, "leavingMs"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.leavingMs = typeof message.leavingMs === "number" ? $BigInt(message.leavingMs) : $util.Long.fromBits(message.leavingMs.low >>> 0, message.leavingMs.high >>> 0, true).toBigInt();
else if (typeof message.leavingMs === "number")
object.leavingMs = options.longs === $String ? $String(message.leavingMs) : message.leavingMs;
else
object.leavingMs = options.longs === $String ? $util.Long.prototype.toString.call(message.leavingMs) : options.longs === $Number ? new $util.LongBits(message.leavingMs.low >>> 0, message.leavingMs.high >>> 0).toNumber(true) : message.leavingMs;
if (message.hearsLead != null && $Object.hasOwnProperty.call(message, "hearsLead"))
object.hearsLead = message.hearsLead;
if (message.stopping != null && $Object.hasOwnProperty.call(message, "stopping"))
object.stopping = message.stopping;
if (message.givesUp != null && $Object.hasOwnProperty.call(message, "givesUp"))
object.givesUp = message.givesUp;
if (message.nodesWanted != null && $Object.hasOwnProperty.call(message, "nodesWanted"))
object.nodesWanted = message.nodesWanted;
if (message.endsInMs != null && $Object.hasOwnProperty.call(message, "endsInMs"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.endsInMs = typeof message.endsInMs === "number" ? $BigInt(message.endsInMs) : $util.Long.fromBits(message.endsInMs.low >>> 0, message.endsInMs.high >>> 0, true).toBigInt();
else if (typeof message.endsInMs === "number")
object.endsInMs = options.longs === $String ? $String(message.endsInMs) : message.endsInMs;
else
object.endsInMs = options.longs === $String ? $util.Long.prototype.toString.call(message.endsInMs) : options.longs === $Number ? new $util.LongBits(message.endsInMs.low >>> 0, message.endsInMs.high >>> 0).toNumber(true) : message.endsInMs;
if (message.contention != null && $Object.hasOwnProperty.call(message, "contention"))
object.contention = $root.swarm.Contention.toObject(message.contention, options, _depth + 1);
if (message.unitsInUse != null && $Object.hasOwnProperty.call(message, "unitsInUse"))
object.unitsInUse = message.unitsInUse;
if (message.stopCode != null && $Object.hasOwnProperty.call(message, "stopCode"))
object.stopCode = message.stopCode;
if (message.checkpointAttempt != null && $Object.hasOwnProperty.call(message, "checkpointAttempt"))
object.checkpointAttempt = message.checkpointAttempt;
return object;
};

Heartbeat.prototype.toJSON = function() {
return Heartbeat.toObject(this, $protobuf.util.toJSONOptions);
};

return Heartbeat;
})();

swarm.Contention = (function() {

const Contention = function (properties) {
this.rivals = [];
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

Contention.prototype.jobs = 0;
Contention.prototype.rivals = $util.emptyArray;

Contention.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.jobs != null && $Object.hasOwnProperty.call(message, "jobs") && message.jobs !== 0)
writer.uint32(8).uint32(message.jobs);
if (message.rivals != null && message.rivals.length)
for (let i = 0; i < message.rivals.length; ++i)
$root.swarm.Rival.encode(message.rivals[i], writer.uint32(18).fork(), _depth + 1).ldelim();
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

Contention.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.Contention();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.jobs = value;
else
delete message.jobs;
continue;
}
case 2: {
if (wireType !== 2)
break;
if (!(message.rivals && message.rivals.length))
message.rivals = [];
message.rivals.push($root.swarm.Rival.decode(reader, reader.size(), $undefined, _depth + 1));
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

Contention.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.arrays || options.defaults)
object.rivals = [];
if (options.defaults)
object.jobs = 0;
if (message.jobs != null && $Object.hasOwnProperty.call(message, "jobs"))
object.jobs = message.jobs;
if (message.rivals && message.rivals.length) {
object.rivals = $Array(message.rivals.length);
for (let j = 0; j < message.rivals.length; ++j)
object.rivals[j] = $root.swarm.Rival.toObject(message.rivals[j], options, _depth + 1);
}
return object;
};

Contention.prototype.toJSON = function() {
return Contention.toObject(this, $protobuf.util.toJSONOptions);
};

return Contention;
})();

swarm.Rival = (function() {

const Rival = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

Rival.prototype.job = "";
Rival.prototype.nodes = 0;
Rival.prototype.aboveUnits = null;
Rival.prototype.ageMs = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
Rival.prototype.leaseCount = null;

let $oneOfFields;

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Rival.prototype, "_aboveUnits", {
get: $util.oneOfGetter($oneOfFields = ["aboveUnits"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Rival.prototype, "_leaseCount", {
get: $util.oneOfGetter($oneOfFields = ["leaseCount"]),
set: $util.oneOfSetter($oneOfFields)
});

Rival.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.job != null && $Object.hasOwnProperty.call(message, "job") && message.job !== "")
writer.uint32(10).string(message.job);
if (message.nodes != null && $Object.hasOwnProperty.call(message, "nodes") && message.nodes !== 0)
writer.uint32(16).uint32(message.nodes);
if (message.aboveUnits != null && $Object.hasOwnProperty.call(message, "aboveUnits"))
writer.uint32(24).uint64(message.aboveUnits);
if (message.ageMs != null && $Object.hasOwnProperty.call(message, "ageMs") && (typeof message.ageMs === "object" ? message.ageMs.low || message.ageMs.high : message.ageMs !== 0))
writer.uint32(32).uint64(message.ageMs);
if (message.leaseCount != null && $Object.hasOwnProperty.call(message, "leaseCount"))
writer.uint32(40).uint32(message.leaseCount);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

Rival.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.Rival();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.job = value;
else
delete message.job;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.nodes = value;
else
delete message.nodes;
continue;
}
case 3: {
if (wireType !== 0)
break;
message.aboveUnits = reader.uint64();
message._aboveUnits = "aboveUnits";
continue;
}
case 4: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.ageMs = value;
else
delete message.ageMs;
continue;
}
case 5: {
if (wireType !== 0)
break;
message.leaseCount = reader.uint32();
message._leaseCount = "leaseCount";
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

Rival.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
object.job = "";
object.nodes = 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.ageMs = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.ageMs = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
}
if (message.job != null && $Object.hasOwnProperty.call(message, "job"))
object.job = message.job;
if (message.nodes != null && $Object.hasOwnProperty.call(message, "nodes"))
object.nodes = message.nodes;
if (message.aboveUnits != null && $Object.hasOwnProperty.call(message, "aboveUnits"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.aboveUnits = typeof message.aboveUnits === "number" ? $BigInt(message.aboveUnits) : $util.Long.fromBits(message.aboveUnits.low >>> 0, message.aboveUnits.high >>> 0, true).toBigInt();
else if (typeof message.aboveUnits === "number")
object.aboveUnits = options.longs === $String ? $String(message.aboveUnits) : message.aboveUnits;
else
object.aboveUnits = options.longs === $String ? $util.Long.prototype.toString.call(message.aboveUnits) : options.longs === $Number ? new $util.LongBits(message.aboveUnits.low >>> 0, message.aboveUnits.high >>> 0).toNumber(true) : message.aboveUnits;
if (message.ageMs != null && $Object.hasOwnProperty.call(message, "ageMs"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.ageMs = typeof message.ageMs === "number" ? $BigInt(message.ageMs) : $util.Long.fromBits(message.ageMs.low >>> 0, message.ageMs.high >>> 0, true).toBigInt();
else if (typeof message.ageMs === "number")
object.ageMs = options.longs === $String ? $String(message.ageMs) : message.ageMs;
else
object.ageMs = options.longs === $String ? $util.Long.prototype.toString.call(message.ageMs) : options.longs === $Number ? new $util.LongBits(message.ageMs.low >>> 0, message.ageMs.high >>> 0).toNumber(true) : message.ageMs;
if (message.leaseCount != null && $Object.hasOwnProperty.call(message, "leaseCount"))
object.leaseCount = message.leaseCount;
return object;
};

Rival.prototype.toJSON = function() {
return Rival.toObject(this, $protobuf.util.toJSONOptions);
};

return Rival;
})();

swarm.Held = (function() {

const Held = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

Held.prototype.outcome = null;
Held.prototype.leftMs = $util.Long ? $util.Long.fromBits(0,0,true) : 0;

Held.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.outcome != null && $Object.hasOwnProperty.call(message, "outcome"))
$root.swarm.Outcome.encode(message.outcome, writer.uint32(10).fork(), _depth + 1).ldelim();
if (message.leftMs != null && $Object.hasOwnProperty.call(message, "leftMs") && (typeof message.leftMs === "object" ? message.leftMs.low || message.leftMs.high : message.leftMs !== 0))
writer.uint32(16).uint64(message.leftMs);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

Held.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.Held();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
message.outcome = $root.swarm.Outcome.decode(reader, reader.size(), $undefined, _depth + 1, message.outcome);
continue;
}
case 2: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.leftMs = value;
else
delete message.leftMs;
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

Held.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
object.outcome = null;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.leftMs = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.leftMs = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
}
if (message.outcome != null && $Object.hasOwnProperty.call(message, "outcome"))
object.outcome = $root.swarm.Outcome.toObject(message.outcome, options, _depth + 1);
if (message.leftMs != null && $Object.hasOwnProperty.call(message, "leftMs"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.leftMs = typeof message.leftMs === "number" ? $BigInt(message.leftMs) : $util.Long.fromBits(message.leftMs.low >>> 0, message.leftMs.high >>> 0, true).toBigInt();
else if (typeof message.leftMs === "number")
object.leftMs = options.longs === $String ? $String(message.leftMs) : message.leftMs;
else
object.leftMs = options.longs === $String ? $util.Long.prototype.toString.call(message.leftMs) : options.longs === $Number ? new $util.LongBits(message.leftMs.low >>> 0, message.leftMs.high >>> 0).toNumber(true) : message.leftMs;
return object;
};

Held.prototype.toJSON = function() {
return Held.toObject(this, $protobuf.util.toJSONOptions);
};

return Held;
})();

swarm.RenewAsk = (function() {

const RenewAsk = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

RenewAsk.prototype.job = "";
RenewAsk.prototype.attempt = 0;
RenewAsk.prototype.epoch = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
RenewAsk.prototype.unitMs = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
RenewAsk.prototype.inGrace = null;

let $oneOfFields;

// Virtual OneOf for proto3 optional field
$Object.defineProperty(RenewAsk.prototype, "_inGrace", {
get: $util.oneOfGetter($oneOfFields = ["inGrace"]),
set: $util.oneOfSetter($oneOfFields)
});

RenewAsk.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.job != null && $Object.hasOwnProperty.call(message, "job") && message.job !== "")
writer.uint32(10).string(message.job);
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt") && message.attempt !== 0)
writer.uint32(16).uint32(message.attempt);
if (message.epoch != null && $Object.hasOwnProperty.call(message, "epoch") && (typeof message.epoch === "object" ? message.epoch.low || message.epoch.high : message.epoch !== 0))
writer.uint32(24).uint64(message.epoch);
if (message.unitMs != null && $Object.hasOwnProperty.call(message, "unitMs") && (typeof message.unitMs === "object" ? message.unitMs.low || message.unitMs.high : message.unitMs !== 0))
writer.uint32(32).uint64(message.unitMs);
if (message.inGrace != null && $Object.hasOwnProperty.call(message, "inGrace"))
writer.uint32(1040).bool(message.inGrace);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

RenewAsk.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.RenewAsk();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.job = value;
else
delete message.job;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.attempt = value;
else
delete message.attempt;
continue;
}
case 3: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.epoch = value;
else
delete message.epoch;
continue;
}
case 4: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.unitMs = value;
else
delete message.unitMs;
continue;
}
case 130: {
if (wireType !== 0)
break;
message.inGrace = reader.bool();
message._inGrace = "inGrace";
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

RenewAsk.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
object.job = "";
object.attempt = 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.epoch = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.epoch = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.unitMs = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.unitMs = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
}
if (message.job != null && $Object.hasOwnProperty.call(message, "job"))
object.job = message.job;
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt"))
object.attempt = message.attempt;
if (message.epoch != null && $Object.hasOwnProperty.call(message, "epoch"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.epoch = typeof message.epoch === "number" ? $BigInt(message.epoch) : $util.Long.fromBits(message.epoch.low >>> 0, message.epoch.high >>> 0, true).toBigInt();
else if (typeof message.epoch === "number")
object.epoch = options.longs === $String ? $String(message.epoch) : message.epoch;
else
object.epoch = options.longs === $String ? $util.Long.prototype.toString.call(message.epoch) : options.longs === $Number ? new $util.LongBits(message.epoch.low >>> 0, message.epoch.high >>> 0).toNumber(true) : message.epoch;
if (message.unitMs != null && $Object.hasOwnProperty.call(message, "unitMs"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.unitMs = typeof message.unitMs === "number" ? $BigInt(message.unitMs) : $util.Long.fromBits(message.unitMs.low >>> 0, message.unitMs.high >>> 0, true).toBigInt();
else if (typeof message.unitMs === "number")
object.unitMs = options.longs === $String ? $String(message.unitMs) : message.unitMs;
else
object.unitMs = options.longs === $String ? $util.Long.prototype.toString.call(message.unitMs) : options.longs === $Number ? new $util.LongBits(message.unitMs.low >>> 0, message.unitMs.high >>> 0).toNumber(true) : message.unitMs;
if (message.inGrace != null && $Object.hasOwnProperty.call(message, "inGrace"))
object.inGrace = message.inGrace;
return object;
};

RenewAsk.prototype.toJSON = function() {
return RenewAsk.toObject(this, $protobuf.util.toJSONOptions);
};

return RenewAsk;
})();

swarm.LeaseRenew = (function() {

const LeaseRenew = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

LeaseRenew.prototype.job = "";
LeaseRenew.prototype.attempt = 0;
LeaseRenew.prototype.epoch = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
LeaseRenew.prototype.number = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
LeaseRenew.prototype.unitMs = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
LeaseRenew.prototype.voucher = null;

let $oneOfFields;

// Virtual OneOf for proto3 optional field
$Object.defineProperty(LeaseRenew.prototype, "_voucher", {
get: $util.oneOfGetter($oneOfFields = ["voucher"]),
set: $util.oneOfSetter($oneOfFields)
});

LeaseRenew.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.job != null && $Object.hasOwnProperty.call(message, "job") && message.job !== "")
writer.uint32(10).string(message.job);
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt") && message.attempt !== 0)
writer.uint32(16).uint32(message.attempt);
if (message.epoch != null && $Object.hasOwnProperty.call(message, "epoch") && (typeof message.epoch === "object" ? message.epoch.low || message.epoch.high : message.epoch !== 0))
writer.uint32(24).uint64(message.epoch);
if (message.number != null && $Object.hasOwnProperty.call(message, "number") && (typeof message.number === "object" ? message.number.low || message.number.high : message.number !== 0))
writer.uint32(32).uint64(message.number);
if (message.unitMs != null && $Object.hasOwnProperty.call(message, "unitMs") && (typeof message.unitMs === "object" ? message.unitMs.low || message.unitMs.high : message.unitMs !== 0))
writer.uint32(40).uint64(message.unitMs);
if (message.voucher != null && $Object.hasOwnProperty.call(message, "voucher"))
$root.swarm.Voucher.encode(message.voucher, writer.uint32(962).fork(), _depth + 1).ldelim();
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

LeaseRenew.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.LeaseRenew();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.job = value;
else
delete message.job;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.attempt = value;
else
delete message.attempt;
continue;
}
case 3: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.epoch = value;
else
delete message.epoch;
continue;
}
case 4: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.number = value;
else
delete message.number;
continue;
}
case 5: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.unitMs = value;
else
delete message.unitMs;
continue;
}
case 120: {
if (wireType !== 2)
break;
message.voucher = $root.swarm.Voucher.decode(reader, reader.size(), $undefined, _depth + 1, message.voucher);
message._voucher = "voucher";
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

LeaseRenew.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
object.job = "";
object.attempt = 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.epoch = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.epoch = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.number = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.number = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.unitMs = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.unitMs = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
}
if (message.job != null && $Object.hasOwnProperty.call(message, "job"))
object.job = message.job;
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt"))
object.attempt = message.attempt;
if (message.epoch != null && $Object.hasOwnProperty.call(message, "epoch"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.epoch = typeof message.epoch === "number" ? $BigInt(message.epoch) : $util.Long.fromBits(message.epoch.low >>> 0, message.epoch.high >>> 0, true).toBigInt();
else if (typeof message.epoch === "number")
object.epoch = options.longs === $String ? $String(message.epoch) : message.epoch;
else
object.epoch = options.longs === $String ? $util.Long.prototype.toString.call(message.epoch) : options.longs === $Number ? new $util.LongBits(message.epoch.low >>> 0, message.epoch.high >>> 0).toNumber(true) : message.epoch;
if (message.number != null && $Object.hasOwnProperty.call(message, "number"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.number = typeof message.number === "number" ? $BigInt(message.number) : $util.Long.fromBits(message.number.low >>> 0, message.number.high >>> 0, true).toBigInt();
else if (typeof message.number === "number")
object.number = options.longs === $String ? $String(message.number) : message.number;
else
object.number = options.longs === $String ? $util.Long.prototype.toString.call(message.number) : options.longs === $Number ? new $util.LongBits(message.number.low >>> 0, message.number.high >>> 0).toNumber(true) : message.number;
if (message.unitMs != null && $Object.hasOwnProperty.call(message, "unitMs"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.unitMs = typeof message.unitMs === "number" ? $BigInt(message.unitMs) : $util.Long.fromBits(message.unitMs.low >>> 0, message.unitMs.high >>> 0, true).toBigInt();
else if (typeof message.unitMs === "number")
object.unitMs = options.longs === $String ? $String(message.unitMs) : message.unitMs;
else
object.unitMs = options.longs === $String ? $util.Long.prototype.toString.call(message.unitMs) : options.longs === $Number ? new $util.LongBits(message.unitMs.low >>> 0, message.unitMs.high >>> 0).toNumber(true) : message.unitMs;
if (message.voucher != null && $Object.hasOwnProperty.call(message, "voucher"))
object.voucher = $root.swarm.Voucher.toObject(message.voucher, options, _depth + 1);
return object;
};

LeaseRenew.prototype.toJSON = function() {
return LeaseRenew.toObject(this, $protobuf.util.toJSONOptions);
};

return LeaseRenew;
})();

swarm.TermAsk = (function() {

const TermAsk = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

TermAsk.prototype.job = "";
TermAsk.prototype.attempt = 0;
TermAsk.prototype.epoch = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
TermAsk.prototype.number = 0;
TermAsk.prototype.termMs = $util.Long ? $util.Long.fromBits(0,0,true) : 0;

TermAsk.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.job != null && $Object.hasOwnProperty.call(message, "job") && message.job !== "")
writer.uint32(10).string(message.job);
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt") && message.attempt !== 0)
writer.uint32(16).uint32(message.attempt);
if (message.epoch != null && $Object.hasOwnProperty.call(message, "epoch") && (typeof message.epoch === "object" ? message.epoch.low || message.epoch.high : message.epoch !== 0))
writer.uint32(24).uint64(message.epoch);
if (message.number != null && $Object.hasOwnProperty.call(message, "number") && message.number !== 0)
writer.uint32(32).uint32(message.number);
if (message.termMs != null && $Object.hasOwnProperty.call(message, "termMs") && (typeof message.termMs === "object" ? message.termMs.low || message.termMs.high : message.termMs !== 0))
writer.uint32(40).uint64(message.termMs);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

TermAsk.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.TermAsk();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.job = value;
else
delete message.job;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.attempt = value;
else
delete message.attempt;
continue;
}
case 3: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.epoch = value;
else
delete message.epoch;
continue;
}
case 4: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.number = value;
else
delete message.number;
continue;
}
case 5: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.termMs = value;
else
delete message.termMs;
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

TermAsk.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
object.job = "";
object.attempt = 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.epoch = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.epoch = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
object.number = 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.termMs = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.termMs = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
}
if (message.job != null && $Object.hasOwnProperty.call(message, "job"))
object.job = message.job;
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt"))
object.attempt = message.attempt;
if (message.epoch != null && $Object.hasOwnProperty.call(message, "epoch"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.epoch = typeof message.epoch === "number" ? $BigInt(message.epoch) : $util.Long.fromBits(message.epoch.low >>> 0, message.epoch.high >>> 0, true).toBigInt();
else if (typeof message.epoch === "number")
object.epoch = options.longs === $String ? $String(message.epoch) : message.epoch;
else
object.epoch = options.longs === $String ? $util.Long.prototype.toString.call(message.epoch) : options.longs === $Number ? new $util.LongBits(message.epoch.low >>> 0, message.epoch.high >>> 0).toNumber(true) : message.epoch;
if (message.number != null && $Object.hasOwnProperty.call(message, "number"))
object.number = message.number;
if (message.termMs != null && $Object.hasOwnProperty.call(message, "termMs"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.termMs = typeof message.termMs === "number" ? $BigInt(message.termMs) : $util.Long.fromBits(message.termMs.low >>> 0, message.termMs.high >>> 0, true).toBigInt();
else if (typeof message.termMs === "number")
object.termMs = options.longs === $String ? $String(message.termMs) : message.termMs;
else
object.termMs = options.longs === $String ? $util.Long.prototype.toString.call(message.termMs) : options.longs === $Number ? new $util.LongBits(message.termMs.low >>> 0, message.termMs.high >>> 0).toNumber(true) : message.termMs;
return object;
};

TermAsk.prototype.toJSON = function() {
return TermAsk.toObject(this, $protobuf.util.toJSONOptions);
};

return TermAsk;
})();

swarm.TermAnswer = (function() {

const TermAnswer = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

TermAnswer.prototype.job = "";
TermAnswer.prototype.attempt = 0;
TermAnswer.prototype.epoch = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
TermAnswer.prototype.number = 0;
TermAnswer.prototype.limit = null;

let $oneOfFields;

// Virtual OneOf for proto3 optional field
$Object.defineProperty(TermAnswer.prototype, "_limit", {
get: $util.oneOfGetter($oneOfFields = ["limit"]),
set: $util.oneOfSetter($oneOfFields)
});

TermAnswer.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.job != null && $Object.hasOwnProperty.call(message, "job") && message.job !== "")
writer.uint32(10).string(message.job);
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt") && message.attempt !== 0)
writer.uint32(16).uint32(message.attempt);
if (message.epoch != null && $Object.hasOwnProperty.call(message, "epoch") && (typeof message.epoch === "object" ? message.epoch.low || message.epoch.high : message.epoch !== 0))
writer.uint32(24).uint64(message.epoch);
if (message.number != null && $Object.hasOwnProperty.call(message, "number") && message.number !== 0)
writer.uint32(32).uint32(message.number);
if (message.limit != null && $Object.hasOwnProperty.call(message, "limit"))
$root.swarm.TermLimit.encode(message.limit, writer.uint32(42).fork(), _depth + 1).ldelim();
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

TermAnswer.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.TermAnswer();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.job = value;
else
delete message.job;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.attempt = value;
else
delete message.attempt;
continue;
}
case 3: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.epoch = value;
else
delete message.epoch;
continue;
}
case 4: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.number = value;
else
delete message.number;
continue;
}
case 5: {
if (wireType !== 2)
break;
message.limit = $root.swarm.TermLimit.decode(reader, reader.size(), $undefined, _depth + 1, message.limit);
message._limit = "limit";
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

TermAnswer.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
object.job = "";
object.attempt = 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.epoch = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.epoch = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
object.number = 0;
}
if (message.job != null && $Object.hasOwnProperty.call(message, "job"))
object.job = message.job;
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt"))
object.attempt = message.attempt;
if (message.epoch != null && $Object.hasOwnProperty.call(message, "epoch"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.epoch = typeof message.epoch === "number" ? $BigInt(message.epoch) : $util.Long.fromBits(message.epoch.low >>> 0, message.epoch.high >>> 0, true).toBigInt();
else if (typeof message.epoch === "number")
object.epoch = options.longs === $String ? $String(message.epoch) : message.epoch;
else
object.epoch = options.longs === $String ? $util.Long.prototype.toString.call(message.epoch) : options.longs === $Number ? new $util.LongBits(message.epoch.low >>> 0, message.epoch.high >>> 0).toNumber(true) : message.epoch;
if (message.number != null && $Object.hasOwnProperty.call(message, "number"))
object.number = message.number;
if (message.limit != null && $Object.hasOwnProperty.call(message, "limit"))
object.limit = $root.swarm.TermLimit.toObject(message.limit, options, _depth + 1);
return object;
};

TermAnswer.prototype.toJSON = function() {
return TermAnswer.toObject(this, $protobuf.util.toJSONOptions);
};

return TermAnswer;
})();

swarm.TermLimit = (function() {

const TermLimit = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

TermLimit.prototype.by = "";
TermLimit.prototype.longestMs = $util.Long ? $util.Long.fromBits(0,0,true) : 0;

TermLimit.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.by != null && $Object.hasOwnProperty.call(message, "by") && message.by !== "")
writer.uint32(10).string(message.by);
if (message.longestMs != null && $Object.hasOwnProperty.call(message, "longestMs") && (typeof message.longestMs === "object" ? message.longestMs.low || message.longestMs.high : message.longestMs !== 0))
writer.uint32(16).uint64(message.longestMs);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

TermLimit.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.TermLimit();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.by = value;
else
delete message.by;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.longestMs = value;
else
delete message.longestMs;
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

TermLimit.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
object.by = "";
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.longestMs = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.longestMs = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
}
if (message.by != null && $Object.hasOwnProperty.call(message, "by"))
object.by = message.by;
if (message.longestMs != null && $Object.hasOwnProperty.call(message, "longestMs"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.longestMs = typeof message.longestMs === "number" ? $BigInt(message.longestMs) : $util.Long.fromBits(message.longestMs.low >>> 0, message.longestMs.high >>> 0, true).toBigInt();
else if (typeof message.longestMs === "number")
object.longestMs = options.longs === $String ? $String(message.longestMs) : message.longestMs;
else
object.longestMs = options.longs === $String ? $util.Long.prototype.toString.call(message.longestMs) : options.longs === $Number ? new $util.LongBits(message.longestMs.low >>> 0, message.longestMs.high >>> 0).toNumber(true) : message.longestMs;
return object;
};

TermLimit.prototype.toJSON = function() {
return TermLimit.toObject(this, $protobuf.util.toJSONOptions);
};

return TermLimit;
})();

swarm.Diagnosis = (function() {

const Diagnosis = function (properties) {
this.differences = [];
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

Diagnosis.prototype.differences = $util.emptyArray;
Diagnosis.prototype.setupSummary = null;
Diagnosis.prototype.isTorchBuild = null;

let $oneOfFields;

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Diagnosis.prototype, "_setupSummary", {
get: $util.oneOfGetter($oneOfFields = ["setupSummary"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Diagnosis.prototype, "_isTorchBuild", {
get: $util.oneOfGetter($oneOfFields = ["isTorchBuild"]),
set: $util.oneOfSetter($oneOfFields)
});

Diagnosis.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.differences != null && message.differences.length)
for (let i = 0; i < message.differences.length; ++i)
writer.uint32(10).string(message.differences[i]);
if (message.setupSummary != null && $Object.hasOwnProperty.call(message, "setupSummary"))
writer.uint32(18).string(message.setupSummary);
if (message.isTorchBuild != null && $Object.hasOwnProperty.call(message, "isTorchBuild"))
writer.uint32(24).bool(message.isTorchBuild);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

Diagnosis.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.Diagnosis();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if (!(message.differences && message.differences.length))
message.differences = [];
message.differences.push(reader.stringVerify());
continue;
}
case 2: {
if (wireType !== 2)
break;
message.setupSummary = reader.stringVerify();
message._setupSummary = "setupSummary";
continue;
}
case 3: {
if (wireType !== 0)
break;
message.isTorchBuild = reader.bool();
message._isTorchBuild = "isTorchBuild";
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

Diagnosis.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.arrays || options.defaults)
object.differences = [];
if (message.differences && message.differences.length) {
object.differences = $Array(message.differences.length);
for (let j = 0; j < message.differences.length; ++j)
object.differences[j] = message.differences[j];
}
if (message.setupSummary != null && $Object.hasOwnProperty.call(message, "setupSummary"))
object.setupSummary = message.setupSummary;
if (message.isTorchBuild != null && $Object.hasOwnProperty.call(message, "isTorchBuild"))
object.isTorchBuild = message.isTorchBuild;
return object;
};

Diagnosis.prototype.toJSON = function() {
return Diagnosis.toObject(this, $protobuf.util.toJSONOptions);
};

return Diagnosis;
})();

swarm.Outcome = (function() {

const Outcome = function (properties) {
this.lastLines = [];
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

Outcome.prototype.cause = "";
Outcome.prototype.exitCode = 0;
Outcome.prototype.signal = "";
Outcome.prototype.peer = "";
Outcome.prototype.detail = "";
Outcome.prototype.lastLines = $util.emptyArray;
Outcome.prototype.apart = "";
Outcome.prototype.reasonCode = null;
Outcome.prototype.diagnosis = null;

let $oneOfFields;

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Outcome.prototype, "_reasonCode", {
get: $util.oneOfGetter($oneOfFields = ["reasonCode"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Outcome.prototype, "_diagnosis", {
get: $util.oneOfGetter($oneOfFields = ["diagnosis"]),
set: $util.oneOfSetter($oneOfFields)
});

Outcome.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.cause != null && $Object.hasOwnProperty.call(message, "cause") && message.cause !== "")
writer.uint32(10).string(message.cause);
if (message.exitCode != null && $Object.hasOwnProperty.call(message, "exitCode") && message.exitCode !== 0)
writer.uint32(16).sint32(message.exitCode);
if (message.signal != null && $Object.hasOwnProperty.call(message, "signal") && message.signal !== "")
writer.uint32(26).string(message.signal);
if (message.peer != null && $Object.hasOwnProperty.call(message, "peer") && message.peer !== "")
writer.uint32(34).string(message.peer);
if (message.detail != null && $Object.hasOwnProperty.call(message, "detail") && message.detail !== "")
writer.uint32(42).string(message.detail);
if (message.lastLines != null && message.lastLines.length)
for (let i = 0; i < message.lastLines.length; ++i)
writer.uint32(50).string(message.lastLines[i]);
if (message.apart != null && $Object.hasOwnProperty.call(message, "apart") && message.apart !== "")
writer.uint32(58).string(message.apart);
if (message.reasonCode != null && $Object.hasOwnProperty.call(message, "reasonCode"))
writer.uint32(66).string(message.reasonCode);
if (message.diagnosis != null && $Object.hasOwnProperty.call(message, "diagnosis"))
$root.swarm.Diagnosis.encode(message.diagnosis, writer.uint32(74).fork(), _depth + 1).ldelim();
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

Outcome.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.Outcome();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.cause = value;
else
delete message.cause;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (value = reader.sint32())
message.exitCode = value;
else
delete message.exitCode;
continue;
}
case 3: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.signal = value;
else
delete message.signal;
continue;
}
case 4: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.peer = value;
else
delete message.peer;
continue;
}
case 5: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.detail = value;
else
delete message.detail;
continue;
}
case 6: {
if (wireType !== 2)
break;
if (!(message.lastLines && message.lastLines.length))
message.lastLines = [];
message.lastLines.push(reader.stringVerify());
continue;
}
case 7: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.apart = value;
else
delete message.apart;
continue;
}
case 8: {
if (wireType !== 2)
break;
message.reasonCode = reader.stringVerify();
message._reasonCode = "reasonCode";
continue;
}
case 9: {
if (wireType !== 2)
break;
message.diagnosis = $root.swarm.Diagnosis.decode(reader, reader.size(), $undefined, _depth + 1, message.diagnosis);
message._diagnosis = "diagnosis";
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

Outcome.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.arrays || options.defaults)
object.lastLines = [];
if (options.defaults) {
object.cause = "";
object.exitCode = 0;
object.signal = "";
object.peer = "";
object.detail = "";
object.apart = "";
}
if (message.cause != null && $Object.hasOwnProperty.call(message, "cause"))
object.cause = message.cause;
if (message.exitCode != null && $Object.hasOwnProperty.call(message, "exitCode"))
object.exitCode = message.exitCode;
if (message.signal != null && $Object.hasOwnProperty.call(message, "signal"))
object.signal = message.signal;
if (message.peer != null && $Object.hasOwnProperty.call(message, "peer"))
object.peer = message.peer;
if (message.detail != null && $Object.hasOwnProperty.call(message, "detail"))
object.detail = message.detail;
if (message.lastLines && message.lastLines.length) {
object.lastLines = $Array(message.lastLines.length);
for (let j = 0; j < message.lastLines.length; ++j)
object.lastLines[j] = message.lastLines[j];
}
if (message.apart != null && $Object.hasOwnProperty.call(message, "apart"))
object.apart = message.apart;
if (message.reasonCode != null && $Object.hasOwnProperty.call(message, "reasonCode"))
object.reasonCode = message.reasonCode;
if (message.diagnosis != null && $Object.hasOwnProperty.call(message, "diagnosis"))
object.diagnosis = $root.swarm.Diagnosis.toObject(message.diagnosis, options, _depth + 1);
return object;
};

Outcome.prototype.toJSON = function() {
return Outcome.toObject(this, $protobuf.util.toJSONOptions);
};

return Outcome;
})();

swarm.Exited = (function() {

const Exited = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

Exited.prototype.job = "";
Exited.prototype.attempt = 0;
Exited.prototype.epoch = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
Exited.prototype.outcome = null;
Exited.prototype.sync = null;

let $oneOfFields;

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Exited.prototype, "_sync", {
get: $util.oneOfGetter($oneOfFields = ["sync"]),
set: $util.oneOfSetter($oneOfFields)
});

Exited.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.job != null && $Object.hasOwnProperty.call(message, "job") && message.job !== "")
writer.uint32(10).string(message.job);
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt") && message.attempt !== 0)
writer.uint32(16).uint32(message.attempt);
if (message.epoch != null && $Object.hasOwnProperty.call(message, "epoch") && (typeof message.epoch === "object" ? message.epoch.low || message.epoch.high : message.epoch !== 0))
writer.uint32(24).uint64(message.epoch);
if (message.outcome != null && $Object.hasOwnProperty.call(message, "outcome"))
$root.swarm.Outcome.encode(message.outcome, writer.uint32(34).fork(), _depth + 1).ldelim();
if (message.sync != null && $Object.hasOwnProperty.call(message, "sync"))
$root.swarm.SyncState.encode(message.sync, writer.uint32(482).fork(), _depth + 1).ldelim();
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

Exited.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.Exited();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.job = value;
else
delete message.job;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.attempt = value;
else
delete message.attempt;
continue;
}
case 3: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.epoch = value;
else
delete message.epoch;
continue;
}
case 4: {
if (wireType !== 2)
break;
message.outcome = $root.swarm.Outcome.decode(reader, reader.size(), $undefined, _depth + 1, message.outcome);
continue;
}
case 60: {
if (wireType !== 2)
break;
message.sync = $root.swarm.SyncState.decode(reader, reader.size(), $undefined, _depth + 1, message.sync);
message._sync = "sync";
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

Exited.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
object.job = "";
object.attempt = 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.epoch = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.epoch = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
object.outcome = null;
}
if (message.job != null && $Object.hasOwnProperty.call(message, "job"))
object.job = message.job;
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt"))
object.attempt = message.attempt;
if (message.epoch != null && $Object.hasOwnProperty.call(message, "epoch"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.epoch = typeof message.epoch === "number" ? $BigInt(message.epoch) : $util.Long.fromBits(message.epoch.low >>> 0, message.epoch.high >>> 0, true).toBigInt();
else if (typeof message.epoch === "number")
object.epoch = options.longs === $String ? $String(message.epoch) : message.epoch;
else
object.epoch = options.longs === $String ? $util.Long.prototype.toString.call(message.epoch) : options.longs === $Number ? new $util.LongBits(message.epoch.low >>> 0, message.epoch.high >>> 0).toNumber(true) : message.epoch;
if (message.outcome != null && $Object.hasOwnProperty.call(message, "outcome"))
object.outcome = $root.swarm.Outcome.toObject(message.outcome, options, _depth + 1);
if (message.sync != null && $Object.hasOwnProperty.call(message, "sync"))
object.sync = $root.swarm.SyncState.toObject(message.sync, options, _depth + 1);
return object;
};

Exited.prototype.toJSON = function() {
return Exited.toObject(this, $protobuf.util.toJSONOptions);
};

return Exited;
})();

swarm.SyncState = (function() {

const SyncState = function (properties) {
this.notes = [];
this.lost = [];
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

SyncState.prototype.started = false;
SyncState.prototype.notes = $util.emptyArray;
SyncState.prototype.lost = $util.emptyArray;
SyncState.prototype.left = 0;
SyncState.prototype.savedBy = "";

SyncState.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.started != null && $Object.hasOwnProperty.call(message, "started") && message.started !== false)
writer.uint32(8).bool(message.started);
if (message.notes != null && message.notes.length)
for (let i = 0; i < message.notes.length; ++i)
writer.uint32(18).string(message.notes[i]);
if (message.lost != null && message.lost.length)
for (let i = 0; i < message.lost.length; ++i)
writer.uint32(26).string(message.lost[i]);
if (message.left != null && $Object.hasOwnProperty.call(message, "left") && message.left !== 0)
writer.uint32(32).uint32(message.left);
if (message.savedBy != null && $Object.hasOwnProperty.call(message, "savedBy") && message.savedBy !== "")
writer.uint32(42).string(message.savedBy);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

SyncState.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.SyncState();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 0)
break;
if (value = reader.bool())
message.started = value;
else
delete message.started;
continue;
}
case 2: {
if (wireType !== 2)
break;
if (!(message.notes && message.notes.length))
message.notes = [];
message.notes.push(reader.stringVerify());
continue;
}
case 3: {
if (wireType !== 2)
break;
if (!(message.lost && message.lost.length))
message.lost = [];
message.lost.push(reader.stringVerify());
continue;
}
case 4: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.left = value;
else
delete message.left;
continue;
}
case 5: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.savedBy = value;
else
delete message.savedBy;
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

SyncState.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.arrays || options.defaults) {
object.notes = [];
object.lost = [];
}
if (options.defaults) {
object.started = false;
object.left = 0;
object.savedBy = "";
}
if (message.started != null && $Object.hasOwnProperty.call(message, "started"))
object.started = message.started;
if (message.notes && message.notes.length) {
object.notes = $Array(message.notes.length);
for (let j = 0; j < message.notes.length; ++j)
object.notes[j] = message.notes[j];
}
if (message.lost && message.lost.length) {
object.lost = $Array(message.lost.length);
for (let j = 0; j < message.lost.length; ++j)
object.lost[j] = message.lost[j];
}
if (message.left != null && $Object.hasOwnProperty.call(message, "left"))
object.left = message.left;
if (message.savedBy != null && $Object.hasOwnProperty.call(message, "savedBy"))
object.savedBy = message.savedBy;
return object;
};

SyncState.prototype.toJSON = function() {
return SyncState.toObject(this, $protobuf.util.toJSONOptions);
};

return SyncState;
})();

swarm.SyncStatus = (function() {

const SyncStatus = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

SyncStatus.prototype.job = "";
SyncStatus.prototype.attempt = 0;
SyncStatus.prototype.epoch = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
SyncStatus.prototype.sync = null;
SyncStatus.prototype.revision = 0;

SyncStatus.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.job != null && $Object.hasOwnProperty.call(message, "job") && message.job !== "")
writer.uint32(10).string(message.job);
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt") && message.attempt !== 0)
writer.uint32(16).uint32(message.attempt);
if (message.epoch != null && $Object.hasOwnProperty.call(message, "epoch") && (typeof message.epoch === "object" ? message.epoch.low || message.epoch.high : message.epoch !== 0))
writer.uint32(24).uint64(message.epoch);
if (message.sync != null && $Object.hasOwnProperty.call(message, "sync"))
$root.swarm.SyncState.encode(message.sync, writer.uint32(34).fork(), _depth + 1).ldelim();
if (message.revision != null && $Object.hasOwnProperty.call(message, "revision") && message.revision !== 0)
writer.uint32(40).uint32(message.revision);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

SyncStatus.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.SyncStatus();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.job = value;
else
delete message.job;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.attempt = value;
else
delete message.attempt;
continue;
}
case 3: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.epoch = value;
else
delete message.epoch;
continue;
}
case 4: {
if (wireType !== 2)
break;
message.sync = $root.swarm.SyncState.decode(reader, reader.size(), $undefined, _depth + 1, message.sync);
continue;
}
case 5: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.revision = value;
else
delete message.revision;
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

SyncStatus.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
object.job = "";
object.attempt = 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.epoch = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.epoch = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
object.sync = null;
object.revision = 0;
}
if (message.job != null && $Object.hasOwnProperty.call(message, "job"))
object.job = message.job;
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt"))
object.attempt = message.attempt;
if (message.epoch != null && $Object.hasOwnProperty.call(message, "epoch"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.epoch = typeof message.epoch === "number" ? $BigInt(message.epoch) : $util.Long.fromBits(message.epoch.low >>> 0, message.epoch.high >>> 0, true).toBigInt();
else if (typeof message.epoch === "number")
object.epoch = options.longs === $String ? $String(message.epoch) : message.epoch;
else
object.epoch = options.longs === $String ? $util.Long.prototype.toString.call(message.epoch) : options.longs === $Number ? new $util.LongBits(message.epoch.low >>> 0, message.epoch.high >>> 0).toNumber(true) : message.epoch;
if (message.sync != null && $Object.hasOwnProperty.call(message, "sync"))
object.sync = $root.swarm.SyncState.toObject(message.sync, options, _depth + 1);
if (message.revision != null && $Object.hasOwnProperty.call(message, "revision"))
object.revision = message.revision;
return object;
};

SyncStatus.prototype.toJSON = function() {
return SyncStatus.toObject(this, $protobuf.util.toJSONOptions);
};

return SyncStatus;
})();

swarm.ProgramReport = (function() {

const ProgramReport = function (properties) {
this.metrics = {};
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

ProgramReport.prototype.number = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
ProgramReport.prototype.metrics = $util.emptyObject;
ProgramReport.prototype.step = $util.Long ? $util.Long.fromBits(0,0,true) : 0;

ProgramReport.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.number != null && $Object.hasOwnProperty.call(message, "number") && (typeof message.number === "object" ? message.number.low || message.number.high : message.number !== 0))
writer.uint32(8).uint64(message.number);
if (message.metrics != null && $Object.hasOwnProperty.call(message, "metrics"))
for (let keys = $Object.keys(message.metrics), i = 0; i < keys.length; ++i)
writer.uint32(18).fork().uint32(10).string(keys[i]).uint32(17).double(message.metrics[keys[i]]).ldelim();
if (message.step != null && $Object.hasOwnProperty.call(message, "step") && (typeof message.step === "object" ? message.step.low || message.step.high : message.step !== 0))
writer.uint32(24).uint64(message.step);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

ProgramReport.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, key, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.ProgramReport();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.number = value;
else
delete message.number;
continue;
}
case 2: {
if (wireType !== 2)
break;
if (message.metrics === $util.emptyObject)
message.metrics = {};
let end2 = reader.size() + reader.pos;
if (end2 > reader.len)
throw $RangeError("index out of range");
reader.len = end2;
key = "";
value = 0;
while (reader.pos < end2) {
let tag2 = reader.tag();
wireType = tag2 & 7;
switch (tag2 >>>= 3) {
case 1:
if (wireType !== 2)
break;
key = reader.stringVerify();
continue;
case 2:
if (wireType !== 1)
break;
value = reader.double();
continue;
}
reader.skipType(wireType, _depth, tag2);
}
if (reader.pos !== end2)
throw $RangeError("index out of range");
reader.len = end;
if (key === "__proto__")
$util.makeProp(message.metrics, key);
message.metrics[key] = value;
continue;
}
case 3: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.step = value;
else
delete message.step;
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

ProgramReport.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.objects || options.defaults)
object.metrics = {};
if (options.defaults) {
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.number = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.number = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.step = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.step = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
}
if (message.number != null && $Object.hasOwnProperty.call(message, "number"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.number = typeof message.number === "number" ? $BigInt(message.number) : $util.Long.fromBits(message.number.low >>> 0, message.number.high >>> 0, true).toBigInt();
else if (typeof message.number === "number")
object.number = options.longs === $String ? $String(message.number) : message.number;
else
object.number = options.longs === $String ? $util.Long.prototype.toString.call(message.number) : options.longs === $Number ? new $util.LongBits(message.number.low >>> 0, message.number.high >>> 0).toNumber(true) : message.number;
let keys2;
if (message.metrics && (keys2 = $Object.keys(message.metrics)).length) {
object.metrics = {};
for (let j = 0; j < keys2.length; ++j) {
if (keys2[j] === "__proto__")
$util.makeProp(object.metrics, keys2[j]);
object.metrics[keys2[j]] = options.json && !$isFinite(message.metrics[keys2[j]]) ? $String(message.metrics[keys2[j]]) : message.metrics[keys2[j]];
}
}
if (message.step != null && $Object.hasOwnProperty.call(message, "step"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.step = typeof message.step === "number" ? $BigInt(message.step) : $util.Long.fromBits(message.step.low >>> 0, message.step.high >>> 0, true).toBigInt();
else if (typeof message.step === "number")
object.step = options.longs === $String ? $String(message.step) : message.step;
else
object.step = options.longs === $String ? $util.Long.prototype.toString.call(message.step) : options.longs === $Number ? new $util.LongBits(message.step.low >>> 0, message.step.high >>> 0).toNumber(true) : message.step;
return object;
};

ProgramReport.prototype.toJSON = function() {
return ProgramReport.toObject(this, $protobuf.util.toJSONOptions);
};

return ProgramReport;
})();

swarm.Progress = (function() {

const Progress = function (properties) {
this.metrics = {};
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

Progress.prototype.job = "";
Progress.prototype.attempt = 0;
Progress.prototype.epoch = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
Progress.prototype.number = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
Progress.prototype.metrics = $util.emptyObject;
Progress.prototype.step = $util.Long ? $util.Long.fromBits(0,0,true) : 0;

Progress.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.job != null && $Object.hasOwnProperty.call(message, "job") && message.job !== "")
writer.uint32(10).string(message.job);
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt") && message.attempt !== 0)
writer.uint32(16).uint32(message.attempt);
if (message.epoch != null && $Object.hasOwnProperty.call(message, "epoch") && (typeof message.epoch === "object" ? message.epoch.low || message.epoch.high : message.epoch !== 0))
writer.uint32(24).uint64(message.epoch);
if (message.number != null && $Object.hasOwnProperty.call(message, "number") && (typeof message.number === "object" ? message.number.low || message.number.high : message.number !== 0))
writer.uint32(32).uint64(message.number);
if (message.metrics != null && $Object.hasOwnProperty.call(message, "metrics"))
for (let keys = $Object.keys(message.metrics), i = 0; i < keys.length; ++i)
writer.uint32(42).fork().uint32(10).string(keys[i]).uint32(17).double(message.metrics[keys[i]]).ldelim();
if (message.step != null && $Object.hasOwnProperty.call(message, "step") && (typeof message.step === "object" ? message.step.low || message.step.high : message.step !== 0))
writer.uint32(48).uint64(message.step);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

Progress.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, key, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.Progress();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.job = value;
else
delete message.job;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.attempt = value;
else
delete message.attempt;
continue;
}
case 3: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.epoch = value;
else
delete message.epoch;
continue;
}
case 4: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.number = value;
else
delete message.number;
continue;
}
case 5: {
if (wireType !== 2)
break;
if (message.metrics === $util.emptyObject)
message.metrics = {};
let end2 = reader.size() + reader.pos;
if (end2 > reader.len)
throw $RangeError("index out of range");
reader.len = end2;
key = "";
value = 0;
while (reader.pos < end2) {
let tag2 = reader.tag();
wireType = tag2 & 7;
switch (tag2 >>>= 3) {
case 1:
if (wireType !== 2)
break;
key = reader.stringVerify();
continue;
case 2:
if (wireType !== 1)
break;
value = reader.double();
continue;
}
reader.skipType(wireType, _depth, tag2);
}
if (reader.pos !== end2)
throw $RangeError("index out of range");
reader.len = end;
if (key === "__proto__")
$util.makeProp(message.metrics, key);
message.metrics[key] = value;
continue;
}
case 6: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.step = value;
else
delete message.step;
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

Progress.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.objects || options.defaults)
object.metrics = {};
if (options.defaults) {
object.job = "";
object.attempt = 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.epoch = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.epoch = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.number = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.number = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.step = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.step = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
}
if (message.job != null && $Object.hasOwnProperty.call(message, "job"))
object.job = message.job;
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt"))
object.attempt = message.attempt;
if (message.epoch != null && $Object.hasOwnProperty.call(message, "epoch"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.epoch = typeof message.epoch === "number" ? $BigInt(message.epoch) : $util.Long.fromBits(message.epoch.low >>> 0, message.epoch.high >>> 0, true).toBigInt();
else if (typeof message.epoch === "number")
object.epoch = options.longs === $String ? $String(message.epoch) : message.epoch;
else
object.epoch = options.longs === $String ? $util.Long.prototype.toString.call(message.epoch) : options.longs === $Number ? new $util.LongBits(message.epoch.low >>> 0, message.epoch.high >>> 0).toNumber(true) : message.epoch;
if (message.number != null && $Object.hasOwnProperty.call(message, "number"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.number = typeof message.number === "number" ? $BigInt(message.number) : $util.Long.fromBits(message.number.low >>> 0, message.number.high >>> 0, true).toBigInt();
else if (typeof message.number === "number")
object.number = options.longs === $String ? $String(message.number) : message.number;
else
object.number = options.longs === $String ? $util.Long.prototype.toString.call(message.number) : options.longs === $Number ? new $util.LongBits(message.number.low >>> 0, message.number.high >>> 0).toNumber(true) : message.number;
let keys2;
if (message.metrics && (keys2 = $Object.keys(message.metrics)).length) {
object.metrics = {};
for (let j = 0; j < keys2.length; ++j) {
if (keys2[j] === "__proto__")
$util.makeProp(object.metrics, keys2[j]);
object.metrics[keys2[j]] = options.json && !$isFinite(message.metrics[keys2[j]]) ? $String(message.metrics[keys2[j]]) : message.metrics[keys2[j]];
}
}
if (message.step != null && $Object.hasOwnProperty.call(message, "step"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.step = typeof message.step === "number" ? $BigInt(message.step) : $util.Long.fromBits(message.step.low >>> 0, message.step.high >>> 0, true).toBigInt();
else if (typeof message.step === "number")
object.step = options.longs === $String ? $String(message.step) : message.step;
else
object.step = options.longs === $String ? $util.Long.prototype.toString.call(message.step) : options.longs === $Number ? new $util.LongBits(message.step.low >>> 0, message.step.high >>> 0).toNumber(true) : message.step;
return object;
};

Progress.prototype.toJSON = function() {
return Progress.toObject(this, $protobuf.util.toJSONOptions);
};

return Progress;
})();

swarm.ScalarCurve = (function() {

const ScalarCurve = function (properties) {
this.steps = [];
this.values = [];
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

ScalarCurve.prototype.run = "";
ScalarCurve.prototype.tag = "";
ScalarCurve.prototype.steps = $util.emptyArray;
ScalarCurve.prototype.values = $util.emptyArray;

ScalarCurve.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.run != null && $Object.hasOwnProperty.call(message, "run") && message.run !== "")
writer.uint32(10).string(message.run);
if (message.tag != null && $Object.hasOwnProperty.call(message, "tag") && message.tag !== "")
writer.uint32(18).string(message.tag);
if (message.steps != null && message.steps.length)
writer.uint32(26).sint64s(message.steps);
if (message.values != null && message.values.length)
writer.uint32(34).doubles(message.values);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

ScalarCurve.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.ScalarCurve();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.run = value;
else
delete message.run;
continue;
}
case 2: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.tag = value;
else
delete message.tag;
continue;
}
case 3: {
if (wireType === 2) {
if (!(message.steps && message.steps.length))
message.steps = [];
reader.sint64s(message.steps);
continue;
}
if (wireType !== 0)
break;
if (!(message.steps && message.steps.length))
message.steps = [];
message.steps.push(reader.sint64());
continue;
}
case 4: {
if (wireType === 2) {
if (!(message.values && message.values.length))
message.values = [];
reader.doubles(message.values);
continue;
}
if (wireType !== 1)
break;
if (!(message.values && message.values.length))
message.values = [];
message.values.push(reader.double());
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

ScalarCurve.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.arrays || options.defaults) {
object.steps = [];
object.values = [];
}
if (options.defaults) {
object.run = "";
object.tag = "";
}
if (message.run != null && $Object.hasOwnProperty.call(message, "run"))
object.run = message.run;
if (message.tag != null && $Object.hasOwnProperty.call(message, "tag"))
object.tag = message.tag;
if (message.steps && message.steps.length) {
object.steps = $Array(message.steps.length);
for (let j = 0; j < message.steps.length; ++j)
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.steps[j] = typeof message.steps[j] === "number" ? $BigInt(message.steps[j]) : $util.Long.fromBits(message.steps[j].low >>> 0, message.steps[j].high >>> 0, false).toBigInt();
else if (typeof message.steps[j] === "number")
object.steps[j] = options.longs === $String ? $String(message.steps[j]) : message.steps[j];
else
object.steps[j] = options.longs === $String ? $util.Long.prototype.toString.call(message.steps[j]) : options.longs === $Number ? new $util.LongBits(message.steps[j].low >>> 0, message.steps[j].high >>> 0).toNumber() : message.steps[j];
}
if (message.values && message.values.length) {
object.values = $Array(message.values.length);
for (let j = 0; j < message.values.length; ++j)
object.values[j] = options.json && !$isFinite(message.values[j]) ? $String(message.values[j]) : message.values[j];
}
return object;
};

ScalarCurve.prototype.toJSON = function() {
return ScalarCurve.toObject(this, $protobuf.util.toJSONOptions);
};

return ScalarCurve;
})();

swarm.ScalarBatch = (function() {

const ScalarBatch = function (properties) {
this.curves = [];
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

ScalarBatch.prototype.number = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
ScalarBatch.prototype.curves = $util.emptyArray;

ScalarBatch.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.number != null && $Object.hasOwnProperty.call(message, "number") && (typeof message.number === "object" ? message.number.low || message.number.high : message.number !== 0))
writer.uint32(8).uint64(message.number);
if (message.curves != null && message.curves.length)
for (let i = 0; i < message.curves.length; ++i)
$root.swarm.ScalarCurve.encode(message.curves[i], writer.uint32(18).fork(), _depth + 1).ldelim();
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

ScalarBatch.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.ScalarBatch();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.number = value;
else
delete message.number;
continue;
}
case 2: {
if (wireType !== 2)
break;
if (!(message.curves && message.curves.length))
message.curves = [];
message.curves.push($root.swarm.ScalarCurve.decode(reader, reader.size(), $undefined, _depth + 1));
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

ScalarBatch.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.arrays || options.defaults)
object.curves = [];
if (options.defaults)
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.number = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.number = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
if (message.number != null && $Object.hasOwnProperty.call(message, "number"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.number = typeof message.number === "number" ? $BigInt(message.number) : $util.Long.fromBits(message.number.low >>> 0, message.number.high >>> 0, true).toBigInt();
else if (typeof message.number === "number")
object.number = options.longs === $String ? $String(message.number) : message.number;
else
object.number = options.longs === $String ? $util.Long.prototype.toString.call(message.number) : options.longs === $Number ? new $util.LongBits(message.number.low >>> 0, message.number.high >>> 0).toNumber(true) : message.number;
if (message.curves && message.curves.length) {
object.curves = $Array(message.curves.length);
for (let j = 0; j < message.curves.length; ++j)
object.curves[j] = $root.swarm.ScalarCurve.toObject(message.curves[j], options, _depth + 1);
}
return object;
};

ScalarBatch.prototype.toJSON = function() {
return ScalarBatch.toObject(this, $protobuf.util.toJSONOptions);
};

return ScalarBatch;
})();

swarm.Scalars = (function() {

const Scalars = function (properties) {
this.curves = [];
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

Scalars.prototype.job = "";
Scalars.prototype.attempt = 0;
Scalars.prototype.epoch = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
Scalars.prototype.number = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
Scalars.prototype.curves = $util.emptyArray;

Scalars.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.job != null && $Object.hasOwnProperty.call(message, "job") && message.job !== "")
writer.uint32(10).string(message.job);
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt") && message.attempt !== 0)
writer.uint32(16).uint32(message.attempt);
if (message.epoch != null && $Object.hasOwnProperty.call(message, "epoch") && (typeof message.epoch === "object" ? message.epoch.low || message.epoch.high : message.epoch !== 0))
writer.uint32(24).uint64(message.epoch);
if (message.number != null && $Object.hasOwnProperty.call(message, "number") && (typeof message.number === "object" ? message.number.low || message.number.high : message.number !== 0))
writer.uint32(32).uint64(message.number);
if (message.curves != null && message.curves.length)
for (let i = 0; i < message.curves.length; ++i)
$root.swarm.ScalarCurve.encode(message.curves[i], writer.uint32(42).fork(), _depth + 1).ldelim();
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

Scalars.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.Scalars();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.job = value;
else
delete message.job;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.attempt = value;
else
delete message.attempt;
continue;
}
case 3: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.epoch = value;
else
delete message.epoch;
continue;
}
case 4: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.number = value;
else
delete message.number;
continue;
}
case 5: {
if (wireType !== 2)
break;
if (!(message.curves && message.curves.length))
message.curves = [];
message.curves.push($root.swarm.ScalarCurve.decode(reader, reader.size(), $undefined, _depth + 1));
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

Scalars.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.arrays || options.defaults)
object.curves = [];
if (options.defaults) {
object.job = "";
object.attempt = 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.epoch = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.epoch = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.number = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.number = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
}
if (message.job != null && $Object.hasOwnProperty.call(message, "job"))
object.job = message.job;
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt"))
object.attempt = message.attempt;
if (message.epoch != null && $Object.hasOwnProperty.call(message, "epoch"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.epoch = typeof message.epoch === "number" ? $BigInt(message.epoch) : $util.Long.fromBits(message.epoch.low >>> 0, message.epoch.high >>> 0, true).toBigInt();
else if (typeof message.epoch === "number")
object.epoch = options.longs === $String ? $String(message.epoch) : message.epoch;
else
object.epoch = options.longs === $String ? $util.Long.prototype.toString.call(message.epoch) : options.longs === $Number ? new $util.LongBits(message.epoch.low >>> 0, message.epoch.high >>> 0).toNumber(true) : message.epoch;
if (message.number != null && $Object.hasOwnProperty.call(message, "number"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.number = typeof message.number === "number" ? $BigInt(message.number) : $util.Long.fromBits(message.number.low >>> 0, message.number.high >>> 0, true).toBigInt();
else if (typeof message.number === "number")
object.number = options.longs === $String ? $String(message.number) : message.number;
else
object.number = options.longs === $String ? $util.Long.prototype.toString.call(message.number) : options.longs === $Number ? new $util.LongBits(message.number.low >>> 0, message.number.high >>> 0).toNumber(true) : message.number;
if (message.curves && message.curves.length) {
object.curves = $Array(message.curves.length);
for (let j = 0; j < message.curves.length; ++j)
object.curves[j] = $root.swarm.ScalarCurve.toObject(message.curves[j], options, _depth + 1);
}
return object;
};

Scalars.prototype.toJSON = function() {
return Scalars.toObject(this, $protobuf.util.toJSONOptions);
};

return Scalars;
})();

swarm.Loss = (function() {

const Loss = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

Loss.prototype.peer = "";
Loss.prototype.cause = "";
Loss.prototype.detail = "";
Loss.prototype.reasonCode = null;
Loss.prototype.lostEpoch = null;

let $oneOfFields;

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Loss.prototype, "_reasonCode", {
get: $util.oneOfGetter($oneOfFields = ["reasonCode"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Loss.prototype, "_lostEpoch", {
get: $util.oneOfGetter($oneOfFields = ["lostEpoch"]),
set: $util.oneOfSetter($oneOfFields)
});

Loss.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.peer != null && $Object.hasOwnProperty.call(message, "peer") && message.peer !== "")
writer.uint32(10).string(message.peer);
if (message.cause != null && $Object.hasOwnProperty.call(message, "cause") && message.cause !== "")
writer.uint32(18).string(message.cause);
if (message.detail != null && $Object.hasOwnProperty.call(message, "detail") && message.detail !== "")
writer.uint32(26).string(message.detail);
if (message.reasonCode != null && $Object.hasOwnProperty.call(message, "reasonCode"))
writer.uint32(34).string(message.reasonCode);
if (message.lostEpoch != null && $Object.hasOwnProperty.call(message, "lostEpoch"))
writer.uint32(40).uint64(message.lostEpoch);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

Loss.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.Loss();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.peer = value;
else
delete message.peer;
continue;
}
case 2: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.cause = value;
else
delete message.cause;
continue;
}
case 3: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.detail = value;
else
delete message.detail;
continue;
}
case 4: {
if (wireType !== 2)
break;
message.reasonCode = reader.stringVerify();
message._reasonCode = "reasonCode";
continue;
}
case 5: {
if (wireType !== 0)
break;
message.lostEpoch = reader.uint64();
message._lostEpoch = "lostEpoch";
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

Loss.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
object.peer = "";
object.cause = "";
object.detail = "";
}
if (message.peer != null && $Object.hasOwnProperty.call(message, "peer"))
object.peer = message.peer;
if (message.cause != null && $Object.hasOwnProperty.call(message, "cause"))
object.cause = message.cause;
if (message.detail != null && $Object.hasOwnProperty.call(message, "detail"))
object.detail = message.detail;
if (message.reasonCode != null && $Object.hasOwnProperty.call(message, "reasonCode"))
object.reasonCode = message.reasonCode;
if (message.lostEpoch != null && $Object.hasOwnProperty.call(message, "lostEpoch"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.lostEpoch = typeof message.lostEpoch === "number" ? $BigInt(message.lostEpoch) : $util.Long.fromBits(message.lostEpoch.low >>> 0, message.lostEpoch.high >>> 0, true).toBigInt();
else if (typeof message.lostEpoch === "number")
object.lostEpoch = options.longs === $String ? $String(message.lostEpoch) : message.lostEpoch;
else
object.lostEpoch = options.longs === $String ? $util.Long.prototype.toString.call(message.lostEpoch) : options.longs === $Number ? new $util.LongBits(message.lostEpoch.low >>> 0, message.lostEpoch.high >>> 0).toNumber(true) : message.lostEpoch;
return object;
};

Loss.prototype.toJSON = function() {
return Loss.toObject(this, $protobuf.util.toJSONOptions);
};

return Loss;
})();

swarm.Members = (function() {

const Members = function (properties) {
this.lost = [];
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

Members.prototype.job = "";
Members.prototype.attempt = 0;
Members.prototype.number = 0;
Members.prototype.lost = $util.emptyArray;

Members.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.job != null && $Object.hasOwnProperty.call(message, "job") && message.job !== "")
writer.uint32(10).string(message.job);
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt") && message.attempt !== 0)
writer.uint32(16).uint32(message.attempt);
if (message.number != null && $Object.hasOwnProperty.call(message, "number") && message.number !== 0)
writer.uint32(24).uint32(message.number);
if (message.lost != null && message.lost.length)
for (let i = 0; i < message.lost.length; ++i)
$root.swarm.Loss.encode(message.lost[i], writer.uint32(34).fork(), _depth + 1).ldelim();
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

Members.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.Members();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.job = value;
else
delete message.job;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.attempt = value;
else
delete message.attempt;
continue;
}
case 3: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.number = value;
else
delete message.number;
continue;
}
case 4: {
if (wireType !== 2)
break;
if (!(message.lost && message.lost.length))
message.lost = [];
message.lost.push($root.swarm.Loss.decode(reader, reader.size(), $undefined, _depth + 1));
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

Members.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.arrays || options.defaults)
object.lost = [];
if (options.defaults) {
object.job = "";
object.attempt = 0;
object.number = 0;
}
if (message.job != null && $Object.hasOwnProperty.call(message, "job"))
object.job = message.job;
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt"))
object.attempt = message.attempt;
if (message.number != null && $Object.hasOwnProperty.call(message, "number"))
object.number = message.number;
if (message.lost && message.lost.length) {
object.lost = $Array(message.lost.length);
for (let j = 0; j < message.lost.length; ++j)
object.lost[j] = $root.swarm.Loss.toObject(message.lost[j], options, _depth + 1);
}
return object;
};

Members.prototype.toJSON = function() {
return Members.toObject(this, $protobuf.util.toJSONOptions);
};

return Members;
})();

swarm.Finish = (function() {

const Finish = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

Finish.prototype.job = "";
Finish.prototype.attempt = 0;
Finish.prototype.outcome = null;

Finish.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.job != null && $Object.hasOwnProperty.call(message, "job") && message.job !== "")
writer.uint32(10).string(message.job);
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt") && message.attempt !== 0)
writer.uint32(16).uint32(message.attempt);
if (message.outcome != null && $Object.hasOwnProperty.call(message, "outcome"))
$root.swarm.Outcome.encode(message.outcome, writer.uint32(26).fork(), _depth + 1).ldelim();
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

Finish.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.Finish();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.job = value;
else
delete message.job;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.attempt = value;
else
delete message.attempt;
continue;
}
case 3: {
if (wireType !== 2)
break;
message.outcome = $root.swarm.Outcome.decode(reader, reader.size(), $undefined, _depth + 1, message.outcome);
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

Finish.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
object.job = "";
object.attempt = 0;
object.outcome = null;
}
if (message.job != null && $Object.hasOwnProperty.call(message, "job"))
object.job = message.job;
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt"))
object.attempt = message.attempt;
if (message.outcome != null && $Object.hasOwnProperty.call(message, "outcome"))
object.outcome = $root.swarm.Outcome.toObject(message.outcome, options, _depth + 1);
return object;
};

Finish.prototype.toJSON = function() {
return Finish.toObject(this, $protobuf.util.toJSONOptions);
};

return Finish;
})();

swarm.Release = (function() {

const Release = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

Release.prototype.job = "";
Release.prototype.attempt = 0;
Release.prototype.cause = "";
Release.prototype.lostEpoch = null;

let $oneOfFields;

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Release.prototype, "_lostEpoch", {
get: $util.oneOfGetter($oneOfFields = ["lostEpoch"]),
set: $util.oneOfSetter($oneOfFields)
});

Release.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.job != null && $Object.hasOwnProperty.call(message, "job") && message.job !== "")
writer.uint32(10).string(message.job);
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt") && message.attempt !== 0)
writer.uint32(16).uint32(message.attempt);
if (message.cause != null && $Object.hasOwnProperty.call(message, "cause") && message.cause !== "")
writer.uint32(26).string(message.cause);
if (message.lostEpoch != null && $Object.hasOwnProperty.call(message, "lostEpoch"))
writer.uint32(32).uint64(message.lostEpoch);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

Release.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.Release();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.job = value;
else
delete message.job;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.attempt = value;
else
delete message.attempt;
continue;
}
case 3: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.cause = value;
else
delete message.cause;
continue;
}
case 4: {
if (wireType !== 0)
break;
message.lostEpoch = reader.uint64();
message._lostEpoch = "lostEpoch";
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

Release.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
object.job = "";
object.attempt = 0;
object.cause = "";
}
if (message.job != null && $Object.hasOwnProperty.call(message, "job"))
object.job = message.job;
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt"))
object.attempt = message.attempt;
if (message.cause != null && $Object.hasOwnProperty.call(message, "cause"))
object.cause = message.cause;
if (message.lostEpoch != null && $Object.hasOwnProperty.call(message, "lostEpoch"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.lostEpoch = typeof message.lostEpoch === "number" ? $BigInt(message.lostEpoch) : $util.Long.fromBits(message.lostEpoch.low >>> 0, message.lostEpoch.high >>> 0, true).toBigInt();
else if (typeof message.lostEpoch === "number")
object.lostEpoch = options.longs === $String ? $String(message.lostEpoch) : message.lostEpoch;
else
object.lostEpoch = options.longs === $String ? $util.Long.prototype.toString.call(message.lostEpoch) : options.longs === $Number ? new $util.LongBits(message.lostEpoch.low >>> 0, message.lostEpoch.high >>> 0).toNumber(true) : message.lostEpoch;
return object;
};

Release.prototype.toJSON = function() {
return Release.toObject(this, $protobuf.util.toJSONOptions);
};

return Release;
})();

swarm.UsageReceipt = (function() {

const UsageReceipt = function (properties) {
this.units = [];
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

UsageReceipt.prototype.job = "";
UsageReceipt.prototype.attempt = 0;
UsageReceipt.prototype.epoch = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
UsageReceipt.prototype.provider = "";
UsageReceipt.prototype.requester = "";
UsageReceipt.prototype.units = $util.emptyArray;
UsageReceipt.prototype.startedAt = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
UsageReceipt.prototype.endedAt = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
UsageReceipt.prototype.unitMs = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
UsageReceipt.prototype.signedUnitMs = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
UsageReceipt.prototype.priceMicroPerGpuHour = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
UsageReceipt.prototype.amountMicro = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
UsageReceipt.prototype.cause = "";
UsageReceipt.prototype.unitTime = $util.newBuffer([]);
UsageReceipt.prototype.payment = null;

let $oneOfFields;

// Virtual OneOf for proto3 optional field
$Object.defineProperty(UsageReceipt.prototype, "_payment", {
get: $util.oneOfGetter($oneOfFields = ["payment"]),
set: $util.oneOfSetter($oneOfFields)
});

UsageReceipt.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.job != null && $Object.hasOwnProperty.call(message, "job") && message.job !== "")
writer.uint32(10).string(message.job);
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt") && message.attempt !== 0)
writer.uint32(16).uint32(message.attempt);
if (message.epoch != null && $Object.hasOwnProperty.call(message, "epoch") && (typeof message.epoch === "object" ? message.epoch.low || message.epoch.high : message.epoch !== 0))
writer.uint32(24).uint64(message.epoch);
if (message.provider != null && $Object.hasOwnProperty.call(message, "provider") && message.provider !== "")
writer.uint32(34).string(message.provider);
if (message.requester != null && $Object.hasOwnProperty.call(message, "requester") && message.requester !== "")
writer.uint32(42).string(message.requester);
if (message.units != null && message.units.length)
for (let i = 0; i < message.units.length; ++i)
writer.uint32(50).string(message.units[i]);
if (message.startedAt != null && $Object.hasOwnProperty.call(message, "startedAt") && (typeof message.startedAt === "object" ? message.startedAt.low || message.startedAt.high : message.startedAt !== 0))
writer.uint32(56).uint64(message.startedAt);
if (message.endedAt != null && $Object.hasOwnProperty.call(message, "endedAt") && (typeof message.endedAt === "object" ? message.endedAt.low || message.endedAt.high : message.endedAt !== 0))
writer.uint32(64).uint64(message.endedAt);
if (message.unitMs != null && $Object.hasOwnProperty.call(message, "unitMs") && (typeof message.unitMs === "object" ? message.unitMs.low || message.unitMs.high : message.unitMs !== 0))
writer.uint32(72).uint64(message.unitMs);
if (message.signedUnitMs != null && $Object.hasOwnProperty.call(message, "signedUnitMs") && (typeof message.signedUnitMs === "object" ? message.signedUnitMs.low || message.signedUnitMs.high : message.signedUnitMs !== 0))
writer.uint32(80).uint64(message.signedUnitMs);
if (message.priceMicroPerGpuHour != null && $Object.hasOwnProperty.call(message, "priceMicroPerGpuHour") && (typeof message.priceMicroPerGpuHour === "object" ? message.priceMicroPerGpuHour.low || message.priceMicroPerGpuHour.high : message.priceMicroPerGpuHour !== 0))
writer.uint32(88).uint64(message.priceMicroPerGpuHour);
if (message.amountMicro != null && $Object.hasOwnProperty.call(message, "amountMicro") && (typeof message.amountMicro === "object" ? message.amountMicro.low || message.amountMicro.high : message.amountMicro !== 0))
writer.uint32(96).uint64(message.amountMicro);
if (message.cause != null && $Object.hasOwnProperty.call(message, "cause") && message.cause !== "")
writer.uint32(106).string(message.cause);
if (message.unitTime != null && $Object.hasOwnProperty.call(message, "unitTime") && message.unitTime.length)
writer.uint32(114).bytes(message.unitTime);
if (message.payment != null && $Object.hasOwnProperty.call(message, "payment"))
$root.swarm.Payment.encode(message.payment, writer.uint32(962).fork(), _depth + 1).ldelim();
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

UsageReceipt.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.UsageReceipt();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.job = value;
else
delete message.job;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.attempt = value;
else
delete message.attempt;
continue;
}
case 3: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.epoch = value;
else
delete message.epoch;
continue;
}
case 4: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.provider = value;
else
delete message.provider;
continue;
}
case 5: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.requester = value;
else
delete message.requester;
continue;
}
case 6: {
if (wireType !== 2)
break;
if (!(message.units && message.units.length))
message.units = [];
message.units.push(reader.stringVerify());
continue;
}
case 7: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.startedAt = value;
else
delete message.startedAt;
continue;
}
case 8: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.endedAt = value;
else
delete message.endedAt;
continue;
}
case 9: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.unitMs = value;
else
delete message.unitMs;
continue;
}
case 10: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.signedUnitMs = value;
else
delete message.signedUnitMs;
continue;
}
case 11: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.priceMicroPerGpuHour = value;
else
delete message.priceMicroPerGpuHour;
continue;
}
case 12: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.amountMicro = value;
else
delete message.amountMicro;
continue;
}
case 13: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.cause = value;
else
delete message.cause;
continue;
}
case 14: {
if (wireType !== 2)
break;
if ((value = reader.bytes()).length)
message.unitTime = value;
else
delete message.unitTime;
continue;
}
case 120: {
if (wireType !== 2)
break;
message.payment = $root.swarm.Payment.decode(reader, reader.size(), $undefined, _depth + 1, message.payment);
message._payment = "payment";
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

UsageReceipt.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.arrays || options.defaults)
object.units = [];
if (options.defaults) {
object.job = "";
object.attempt = 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.epoch = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.epoch = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
object.provider = "";
object.requester = "";
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.startedAt = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.startedAt = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.endedAt = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.endedAt = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.unitMs = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.unitMs = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.signedUnitMs = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.signedUnitMs = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.priceMicroPerGpuHour = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.priceMicroPerGpuHour = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.amountMicro = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.amountMicro = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
object.cause = "";
if (options.bytes === $String)
object.unitTime = "";
else {
object.unitTime = [];
if (options.bytes !== $Array)
object.unitTime = $util.newBuffer(object.unitTime);
}
}
if (message.job != null && $Object.hasOwnProperty.call(message, "job"))
object.job = message.job;
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt"))
object.attempt = message.attempt;
if (message.epoch != null && $Object.hasOwnProperty.call(message, "epoch"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.epoch = typeof message.epoch === "number" ? $BigInt(message.epoch) : $util.Long.fromBits(message.epoch.low >>> 0, message.epoch.high >>> 0, true).toBigInt();
else if (typeof message.epoch === "number")
object.epoch = options.longs === $String ? $String(message.epoch) : message.epoch;
else
object.epoch = options.longs === $String ? $util.Long.prototype.toString.call(message.epoch) : options.longs === $Number ? new $util.LongBits(message.epoch.low >>> 0, message.epoch.high >>> 0).toNumber(true) : message.epoch;
if (message.provider != null && $Object.hasOwnProperty.call(message, "provider"))
object.provider = message.provider;
if (message.requester != null && $Object.hasOwnProperty.call(message, "requester"))
object.requester = message.requester;
if (message.units && message.units.length) {
object.units = $Array(message.units.length);
for (let j = 0; j < message.units.length; ++j)
object.units[j] = message.units[j];
}
if (message.startedAt != null && $Object.hasOwnProperty.call(message, "startedAt"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.startedAt = typeof message.startedAt === "number" ? $BigInt(message.startedAt) : $util.Long.fromBits(message.startedAt.low >>> 0, message.startedAt.high >>> 0, true).toBigInt();
else if (typeof message.startedAt === "number")
object.startedAt = options.longs === $String ? $String(message.startedAt) : message.startedAt;
else
object.startedAt = options.longs === $String ? $util.Long.prototype.toString.call(message.startedAt) : options.longs === $Number ? new $util.LongBits(message.startedAt.low >>> 0, message.startedAt.high >>> 0).toNumber(true) : message.startedAt;
if (message.endedAt != null && $Object.hasOwnProperty.call(message, "endedAt"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.endedAt = typeof message.endedAt === "number" ? $BigInt(message.endedAt) : $util.Long.fromBits(message.endedAt.low >>> 0, message.endedAt.high >>> 0, true).toBigInt();
else if (typeof message.endedAt === "number")
object.endedAt = options.longs === $String ? $String(message.endedAt) : message.endedAt;
else
object.endedAt = options.longs === $String ? $util.Long.prototype.toString.call(message.endedAt) : options.longs === $Number ? new $util.LongBits(message.endedAt.low >>> 0, message.endedAt.high >>> 0).toNumber(true) : message.endedAt;
if (message.unitMs != null && $Object.hasOwnProperty.call(message, "unitMs"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.unitMs = typeof message.unitMs === "number" ? $BigInt(message.unitMs) : $util.Long.fromBits(message.unitMs.low >>> 0, message.unitMs.high >>> 0, true).toBigInt();
else if (typeof message.unitMs === "number")
object.unitMs = options.longs === $String ? $String(message.unitMs) : message.unitMs;
else
object.unitMs = options.longs === $String ? $util.Long.prototype.toString.call(message.unitMs) : options.longs === $Number ? new $util.LongBits(message.unitMs.low >>> 0, message.unitMs.high >>> 0).toNumber(true) : message.unitMs;
if (message.signedUnitMs != null && $Object.hasOwnProperty.call(message, "signedUnitMs"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.signedUnitMs = typeof message.signedUnitMs === "number" ? $BigInt(message.signedUnitMs) : $util.Long.fromBits(message.signedUnitMs.low >>> 0, message.signedUnitMs.high >>> 0, true).toBigInt();
else if (typeof message.signedUnitMs === "number")
object.signedUnitMs = options.longs === $String ? $String(message.signedUnitMs) : message.signedUnitMs;
else
object.signedUnitMs = options.longs === $String ? $util.Long.prototype.toString.call(message.signedUnitMs) : options.longs === $Number ? new $util.LongBits(message.signedUnitMs.low >>> 0, message.signedUnitMs.high >>> 0).toNumber(true) : message.signedUnitMs;
if (message.priceMicroPerGpuHour != null && $Object.hasOwnProperty.call(message, "priceMicroPerGpuHour"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.priceMicroPerGpuHour = typeof message.priceMicroPerGpuHour === "number" ? $BigInt(message.priceMicroPerGpuHour) : $util.Long.fromBits(message.priceMicroPerGpuHour.low >>> 0, message.priceMicroPerGpuHour.high >>> 0, true).toBigInt();
else if (typeof message.priceMicroPerGpuHour === "number")
object.priceMicroPerGpuHour = options.longs === $String ? $String(message.priceMicroPerGpuHour) : message.priceMicroPerGpuHour;
else
object.priceMicroPerGpuHour = options.longs === $String ? $util.Long.prototype.toString.call(message.priceMicroPerGpuHour) : options.longs === $Number ? new $util.LongBits(message.priceMicroPerGpuHour.low >>> 0, message.priceMicroPerGpuHour.high >>> 0).toNumber(true) : message.priceMicroPerGpuHour;
if (message.amountMicro != null && $Object.hasOwnProperty.call(message, "amountMicro"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.amountMicro = typeof message.amountMicro === "number" ? $BigInt(message.amountMicro) : $util.Long.fromBits(message.amountMicro.low >>> 0, message.amountMicro.high >>> 0, true).toBigInt();
else if (typeof message.amountMicro === "number")
object.amountMicro = options.longs === $String ? $String(message.amountMicro) : message.amountMicro;
else
object.amountMicro = options.longs === $String ? $util.Long.prototype.toString.call(message.amountMicro) : options.longs === $Number ? new $util.LongBits(message.amountMicro.low >>> 0, message.amountMicro.high >>> 0).toNumber(true) : message.amountMicro;
if (message.cause != null && $Object.hasOwnProperty.call(message, "cause"))
object.cause = message.cause;
if (message.unitTime != null && $Object.hasOwnProperty.call(message, "unitTime"))
object.unitTime = options.bytes === $String ? $util.base64.encode(message.unitTime, 0, message.unitTime.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.unitTime) : message.unitTime;
if (message.payment != null && $Object.hasOwnProperty.call(message, "payment"))
object.payment = $root.swarm.Payment.toObject(message.payment, options, _depth + 1);
return object;
};

UsageReceipt.prototype.toJSON = function() {
return UsageReceipt.toObject(this, $protobuf.util.toJSONOptions);
};

return UsageReceipt;
})();

swarm.UnitTime = (function() {

const UnitTime = function (properties) {
this.units = [];
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

UnitTime.prototype.units = $util.emptyArray;
UnitTime.prototype.commit = "";
UnitTime.prototype.sinceAt = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
UnitTime.prototype.untilAt = $util.Long ? $util.Long.fromBits(0,0,true) : 0;

UnitTime.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.units != null && message.units.length)
for (let i = 0; i < message.units.length; ++i)
writer.uint32(10).string(message.units[i]);
if (message.commit != null && $Object.hasOwnProperty.call(message, "commit") && message.commit !== "")
writer.uint32(18).string(message.commit);
if (message.sinceAt != null && $Object.hasOwnProperty.call(message, "sinceAt") && (typeof message.sinceAt === "object" ? message.sinceAt.low || message.sinceAt.high : message.sinceAt !== 0))
writer.uint32(24).uint64(message.sinceAt);
if (message.untilAt != null && $Object.hasOwnProperty.call(message, "untilAt") && (typeof message.untilAt === "object" ? message.untilAt.low || message.untilAt.high : message.untilAt !== 0))
writer.uint32(32).uint64(message.untilAt);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

UnitTime.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.UnitTime();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if (!(message.units && message.units.length))
message.units = [];
message.units.push(reader.stringVerify());
continue;
}
case 2: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.commit = value;
else
delete message.commit;
continue;
}
case 3: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.sinceAt = value;
else
delete message.sinceAt;
continue;
}
case 4: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.untilAt = value;
else
delete message.untilAt;
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

UnitTime.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.arrays || options.defaults)
object.units = [];
if (options.defaults) {
object.commit = "";
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.sinceAt = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.sinceAt = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.untilAt = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.untilAt = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
}
if (message.units && message.units.length) {
object.units = $Array(message.units.length);
for (let j = 0; j < message.units.length; ++j)
object.units[j] = message.units[j];
}
if (message.commit != null && $Object.hasOwnProperty.call(message, "commit"))
object.commit = message.commit;
if (message.sinceAt != null && $Object.hasOwnProperty.call(message, "sinceAt"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.sinceAt = typeof message.sinceAt === "number" ? $BigInt(message.sinceAt) : $util.Long.fromBits(message.sinceAt.low >>> 0, message.sinceAt.high >>> 0, true).toBigInt();
else if (typeof message.sinceAt === "number")
object.sinceAt = options.longs === $String ? $String(message.sinceAt) : message.sinceAt;
else
object.sinceAt = options.longs === $String ? $util.Long.prototype.toString.call(message.sinceAt) : options.longs === $Number ? new $util.LongBits(message.sinceAt.low >>> 0, message.sinceAt.high >>> 0).toNumber(true) : message.sinceAt;
if (message.untilAt != null && $Object.hasOwnProperty.call(message, "untilAt"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.untilAt = typeof message.untilAt === "number" ? $BigInt(message.untilAt) : $util.Long.fromBits(message.untilAt.low >>> 0, message.untilAt.high >>> 0, true).toBigInt();
else if (typeof message.untilAt === "number")
object.untilAt = options.longs === $String ? $String(message.untilAt) : message.untilAt;
else
object.untilAt = options.longs === $String ? $util.Long.prototype.toString.call(message.untilAt) : options.longs === $Number ? new $util.LongBits(message.untilAt.low >>> 0, message.untilAt.high >>> 0).toNumber(true) : message.untilAt;
return object;
};

UnitTime.prototype.toJSON = function() {
return UnitTime.toObject(this, $protobuf.util.toJSONOptions);
};

return UnitTime;
})();

swarm.BrokenPromise = (function() {

const BrokenPromise = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

BrokenPromise.prototype.one = $util.newBuffer([]);
BrokenPromise.prototype.other = $util.newBuffer([]);

BrokenPromise.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.one != null && $Object.hasOwnProperty.call(message, "one") && message.one.length)
writer.uint32(10).bytes(message.one);
if (message.other != null && $Object.hasOwnProperty.call(message, "other") && message.other.length)
writer.uint32(18).bytes(message.other);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

BrokenPromise.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.BrokenPromise();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.bytes()).length)
message.one = value;
else
delete message.one;
continue;
}
case 2: {
if (wireType !== 2)
break;
if ((value = reader.bytes()).length)
message.other = value;
else
delete message.other;
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

BrokenPromise.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
if (options.bytes === $String)
object.one = "";
else {
object.one = [];
if (options.bytes !== $Array)
object.one = $util.newBuffer(object.one);
}
if (options.bytes === $String)
object.other = "";
else {
object.other = [];
if (options.bytes !== $Array)
object.other = $util.newBuffer(object.other);
}
}
if (message.one != null && $Object.hasOwnProperty.call(message, "one"))
object.one = options.bytes === $String ? $util.base64.encode(message.one, 0, message.one.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.one) : message.one;
if (message.other != null && $Object.hasOwnProperty.call(message, "other"))
object.other = options.bytes === $String ? $util.base64.encode(message.other, 0, message.other.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.other) : message.other;
return object;
};

BrokenPromise.prototype.toJSON = function() {
return BrokenPromise.toObject(this, $protobuf.util.toJSONOptions);
};

return BrokenPromise;
})();

swarm.Observed = (function() {

const Observed = function (properties) {
this.reached = [];
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

Observed.prototype.hasGroup = false;
Observed.prototype.isConfined = false;
Observed.prototype.reached = $util.emptyArray;

Observed.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.hasGroup != null && $Object.hasOwnProperty.call(message, "hasGroup") && message.hasGroup !== false)
writer.uint32(24).bool(message.hasGroup);
if (message.isConfined != null && $Object.hasOwnProperty.call(message, "isConfined") && message.isConfined !== false)
writer.uint32(32).bool(message.isConfined);
if (message.reached != null && message.reached.length)
writer.uint32(42).uint32s(message.reached);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

Observed.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.Observed();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 3: {
if (wireType !== 0)
break;
if (value = reader.bool())
message.hasGroup = value;
else
delete message.hasGroup;
continue;
}
case 4: {
if (wireType !== 0)
break;
if (value = reader.bool())
message.isConfined = value;
else
delete message.isConfined;
continue;
}
case 5: {
if (wireType === 2) {
if (!(message.reached && message.reached.length))
message.reached = [];
reader.uint32s(message.reached);
continue;
}
if (wireType !== 0)
break;
if (!(message.reached && message.reached.length))
message.reached = [];
message.reached.push(reader.uint32());
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

Observed.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.arrays || options.defaults)
object.reached = [];
if (options.defaults) {
object.hasGroup = false;
object.isConfined = false;
}
if (message.hasGroup != null && $Object.hasOwnProperty.call(message, "hasGroup"))
object.hasGroup = message.hasGroup;
if (message.isConfined != null && $Object.hasOwnProperty.call(message, "isConfined"))
object.isConfined = message.isConfined;
if (message.reached && message.reached.length) {
object.reached = $Array(message.reached.length);
for (let j = 0; j < message.reached.length; ++j)
object.reached[j] = message.reached[j];
}
return object;
};

Observed.prototype.toJSON = function() {
return Observed.toObject(this, $protobuf.util.toJSONOptions);
};

return Observed;
})();

swarm.LeaseEnd = (function() {

const LeaseEnd = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

LeaseEnd.prototype.job = "";
LeaseEnd.prototype.attempt = 0;
LeaseEnd.prototype.epoch = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
LeaseEnd.prototype.cause = "";
LeaseEnd.prototype.detail = "";
LeaseEnd.prototype.output = null;
LeaseEnd.prototype.receipt = $util.newBuffer([]);
LeaseEnd.prototype.apart = "";
LeaseEnd.prototype.lost = "";
LeaseEnd.prototype.reasonCode = null;
LeaseEnd.prototype.observed = null;
LeaseEnd.prototype.diagnosis = null;

let $oneOfFields;

// Virtual OneOf for proto3 optional field
$Object.defineProperty(LeaseEnd.prototype, "_reasonCode", {
get: $util.oneOfGetter($oneOfFields = ["reasonCode"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(LeaseEnd.prototype, "_observed", {
get: $util.oneOfGetter($oneOfFields = ["observed"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(LeaseEnd.prototype, "_diagnosis", {
get: $util.oneOfGetter($oneOfFields = ["diagnosis"]),
set: $util.oneOfSetter($oneOfFields)
});

LeaseEnd.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.job != null && $Object.hasOwnProperty.call(message, "job") && message.job !== "")
writer.uint32(10).string(message.job);
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt") && message.attempt !== 0)
writer.uint32(16).uint32(message.attempt);
if (message.epoch != null && $Object.hasOwnProperty.call(message, "epoch") && (typeof message.epoch === "object" ? message.epoch.low || message.epoch.high : message.epoch !== 0))
writer.uint32(24).uint64(message.epoch);
if (message.cause != null && $Object.hasOwnProperty.call(message, "cause") && message.cause !== "")
writer.uint32(34).string(message.cause);
if (message.detail != null && $Object.hasOwnProperty.call(message, "detail") && message.detail !== "")
writer.uint32(42).string(message.detail);
if (message.output != null && $Object.hasOwnProperty.call(message, "output"))
$root.swarm.Blob.encode(message.output, writer.uint32(50).fork(), _depth + 1).ldelim();
if (message.receipt != null && $Object.hasOwnProperty.call(message, "receipt") && message.receipt.length)
writer.uint32(58).bytes(message.receipt);
if (message.apart != null && $Object.hasOwnProperty.call(message, "apart") && message.apart !== "")
writer.uint32(66).string(message.apart);
if (message.lost != null && $Object.hasOwnProperty.call(message, "lost") && message.lost !== "")
writer.uint32(74).string(message.lost);
if (message.reasonCode != null && $Object.hasOwnProperty.call(message, "reasonCode"))
writer.uint32(82).string(message.reasonCode);
if (message.observed != null && $Object.hasOwnProperty.call(message, "observed"))
$root.swarm.Observed.encode(message.observed, writer.uint32(90).fork(), _depth + 1).ldelim();
if (message.diagnosis != null && $Object.hasOwnProperty.call(message, "diagnosis"))
$root.swarm.Diagnosis.encode(message.diagnosis, writer.uint32(98).fork(), _depth + 1).ldelim();
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

LeaseEnd.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.LeaseEnd();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.job = value;
else
delete message.job;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.attempt = value;
else
delete message.attempt;
continue;
}
case 3: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.epoch = value;
else
delete message.epoch;
continue;
}
case 4: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.cause = value;
else
delete message.cause;
continue;
}
case 5: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.detail = value;
else
delete message.detail;
continue;
}
case 6: {
if (wireType !== 2)
break;
message.output = $root.swarm.Blob.decode(reader, reader.size(), $undefined, _depth + 1, message.output);
continue;
}
case 7: {
if (wireType !== 2)
break;
if ((value = reader.bytes()).length)
message.receipt = value;
else
delete message.receipt;
continue;
}
case 8: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.apart = value;
else
delete message.apart;
continue;
}
case 9: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.lost = value;
else
delete message.lost;
continue;
}
case 10: {
if (wireType !== 2)
break;
message.reasonCode = reader.stringVerify();
message._reasonCode = "reasonCode";
continue;
}
case 11: {
if (wireType !== 2)
break;
message.observed = $root.swarm.Observed.decode(reader, reader.size(), $undefined, _depth + 1, message.observed);
message._observed = "observed";
continue;
}
case 12: {
if (wireType !== 2)
break;
message.diagnosis = $root.swarm.Diagnosis.decode(reader, reader.size(), $undefined, _depth + 1, message.diagnosis);
message._diagnosis = "diagnosis";
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

LeaseEnd.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
object.job = "";
object.attempt = 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.epoch = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.epoch = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
object.cause = "";
object.detail = "";
object.output = null;
if (options.bytes === $String)
object.receipt = "";
else {
object.receipt = [];
if (options.bytes !== $Array)
object.receipt = $util.newBuffer(object.receipt);
}
object.apart = "";
object.lost = "";
}
if (message.job != null && $Object.hasOwnProperty.call(message, "job"))
object.job = message.job;
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt"))
object.attempt = message.attempt;
if (message.epoch != null && $Object.hasOwnProperty.call(message, "epoch"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.epoch = typeof message.epoch === "number" ? $BigInt(message.epoch) : $util.Long.fromBits(message.epoch.low >>> 0, message.epoch.high >>> 0, true).toBigInt();
else if (typeof message.epoch === "number")
object.epoch = options.longs === $String ? $String(message.epoch) : message.epoch;
else
object.epoch = options.longs === $String ? $util.Long.prototype.toString.call(message.epoch) : options.longs === $Number ? new $util.LongBits(message.epoch.low >>> 0, message.epoch.high >>> 0).toNumber(true) : message.epoch;
if (message.cause != null && $Object.hasOwnProperty.call(message, "cause"))
object.cause = message.cause;
if (message.detail != null && $Object.hasOwnProperty.call(message, "detail"))
object.detail = message.detail;
if (message.output != null && $Object.hasOwnProperty.call(message, "output"))
object.output = $root.swarm.Blob.toObject(message.output, options, _depth + 1);
if (message.receipt != null && $Object.hasOwnProperty.call(message, "receipt"))
object.receipt = options.bytes === $String ? $util.base64.encode(message.receipt, 0, message.receipt.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.receipt) : message.receipt;
if (message.apart != null && $Object.hasOwnProperty.call(message, "apart"))
object.apart = message.apart;
if (message.lost != null && $Object.hasOwnProperty.call(message, "lost"))
object.lost = message.lost;
if (message.reasonCode != null && $Object.hasOwnProperty.call(message, "reasonCode"))
object.reasonCode = message.reasonCode;
if (message.observed != null && $Object.hasOwnProperty.call(message, "observed"))
object.observed = $root.swarm.Observed.toObject(message.observed, options, _depth + 1);
if (message.diagnosis != null && $Object.hasOwnProperty.call(message, "diagnosis"))
object.diagnosis = $root.swarm.Diagnosis.toObject(message.diagnosis, options, _depth + 1);
return object;
};

LeaseEnd.prototype.toJSON = function() {
return LeaseEnd.toObject(this, $protobuf.util.toJSONOptions);
};

return LeaseEnd;
})();

swarm.ReceiptSignature = (function() {

const ReceiptSignature = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

ReceiptSignature.prototype.receipt = $util.newBuffer([]);
ReceiptSignature.prototype.speed = $util.newBuffer([]);

ReceiptSignature.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.receipt != null && $Object.hasOwnProperty.call(message, "receipt") && message.receipt.length)
writer.uint32(10).bytes(message.receipt);
if (message.speed != null && $Object.hasOwnProperty.call(message, "speed") && message.speed.length)
writer.uint32(18).bytes(message.speed);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

ReceiptSignature.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.ReceiptSignature();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.bytes()).length)
message.receipt = value;
else
delete message.receipt;
continue;
}
case 2: {
if (wireType !== 2)
break;
if ((value = reader.bytes()).length)
message.speed = value;
else
delete message.speed;
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

ReceiptSignature.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
if (options.bytes === $String)
object.receipt = "";
else {
object.receipt = [];
if (options.bytes !== $Array)
object.receipt = $util.newBuffer(object.receipt);
}
if (options.bytes === $String)
object.speed = "";
else {
object.speed = [];
if (options.bytes !== $Array)
object.speed = $util.newBuffer(object.speed);
}
}
if (message.receipt != null && $Object.hasOwnProperty.call(message, "receipt"))
object.receipt = options.bytes === $String ? $util.base64.encode(message.receipt, 0, message.receipt.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.receipt) : message.receipt;
if (message.speed != null && $Object.hasOwnProperty.call(message, "speed"))
object.speed = options.bytes === $String ? $util.base64.encode(message.speed, 0, message.speed.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.speed) : message.speed;
return object;
};

ReceiptSignature.prototype.toJSON = function() {
return ReceiptSignature.toObject(this, $protobuf.util.toJSONOptions);
};

return ReceiptSignature;
})();

swarm.SpeedNote = (function() {

const SpeedNote = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

SpeedNote.prototype.provider = "";
SpeedNote.prototype.family = "";
SpeedNote.prototype.gpu = "";
SpeedNote.prototype.gpus = 0;
SpeedNote.prototype.stepsPerSecond = 0;

SpeedNote.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.provider != null && $Object.hasOwnProperty.call(message, "provider") && message.provider !== "")
writer.uint32(10).string(message.provider);
if (message.family != null && $Object.hasOwnProperty.call(message, "family") && message.family !== "")
writer.uint32(18).string(message.family);
if (message.gpu != null && $Object.hasOwnProperty.call(message, "gpu") && message.gpu !== "")
writer.uint32(26).string(message.gpu);
if (message.gpus != null && $Object.hasOwnProperty.call(message, "gpus") && message.gpus !== 0)
writer.uint32(32).uint32(message.gpus);
if (message.stepsPerSecond != null && $Object.hasOwnProperty.call(message, "stepsPerSecond") && !$Object.is(message.stepsPerSecond, 0))
writer.uint32(41).double(message.stepsPerSecond);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

SpeedNote.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.SpeedNote();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.provider = value;
else
delete message.provider;
continue;
}
case 2: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.family = value;
else
delete message.family;
continue;
}
case 3: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.gpu = value;
else
delete message.gpu;
continue;
}
case 4: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.gpus = value;
else
delete message.gpus;
continue;
}
case 5: {
if (wireType !== 1)
break;
if (!$Object.is(value = reader.double(), 0))
message.stepsPerSecond = value;
else
delete message.stepsPerSecond;
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

SpeedNote.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
object.provider = "";
object.family = "";
object.gpu = "";
object.gpus = 0;
object.stepsPerSecond = 0;
}
if (message.provider != null && $Object.hasOwnProperty.call(message, "provider"))
object.provider = message.provider;
if (message.family != null && $Object.hasOwnProperty.call(message, "family"))
object.family = message.family;
if (message.gpu != null && $Object.hasOwnProperty.call(message, "gpu"))
object.gpu = message.gpu;
if (message.gpus != null && $Object.hasOwnProperty.call(message, "gpus"))
object.gpus = message.gpus;
if (message.stepsPerSecond != null && $Object.hasOwnProperty.call(message, "stepsPerSecond"))
object.stepsPerSecond = options.json && !$isFinite(message.stepsPerSecond) ? $String(message.stepsPerSecond) : message.stepsPerSecond;
return object;
};

SpeedNote.prototype.toJSON = function() {
return SpeedNote.toObject(this, $protobuf.util.toJSONOptions);
};

return SpeedNote;
})();

swarm.LeaseEndAck = (function() {

const LeaseEndAck = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

LeaseEndAck.prototype.job = "";
LeaseEndAck.prototype.attempt = 0;
LeaseEndAck.prototype.epoch = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
LeaseEndAck.prototype.signature = $util.newBuffer([]);
LeaseEndAck.prototype.dispute = "";
LeaseEndAck.prototype.voucher = null;

let $oneOfFields;

// Virtual OneOf for proto3 optional field
$Object.defineProperty(LeaseEndAck.prototype, "_voucher", {
get: $util.oneOfGetter($oneOfFields = ["voucher"]),
set: $util.oneOfSetter($oneOfFields)
});

LeaseEndAck.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.job != null && $Object.hasOwnProperty.call(message, "job") && message.job !== "")
writer.uint32(10).string(message.job);
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt") && message.attempt !== 0)
writer.uint32(16).uint32(message.attempt);
if (message.epoch != null && $Object.hasOwnProperty.call(message, "epoch") && (typeof message.epoch === "object" ? message.epoch.low || message.epoch.high : message.epoch !== 0))
writer.uint32(24).uint64(message.epoch);
if (message.signature != null && $Object.hasOwnProperty.call(message, "signature") && message.signature.length)
writer.uint32(34).bytes(message.signature);
if (message.dispute != null && $Object.hasOwnProperty.call(message, "dispute") && message.dispute !== "")
writer.uint32(42).string(message.dispute);
if (message.voucher != null && $Object.hasOwnProperty.call(message, "voucher"))
$root.swarm.Voucher.encode(message.voucher, writer.uint32(962).fork(), _depth + 1).ldelim();
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

LeaseEndAck.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.LeaseEndAck();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.job = value;
else
delete message.job;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.attempt = value;
else
delete message.attempt;
continue;
}
case 3: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.epoch = value;
else
delete message.epoch;
continue;
}
case 4: {
if (wireType !== 2)
break;
if ((value = reader.bytes()).length)
message.signature = value;
else
delete message.signature;
continue;
}
case 5: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.dispute = value;
else
delete message.dispute;
continue;
}
case 120: {
if (wireType !== 2)
break;
message.voucher = $root.swarm.Voucher.decode(reader, reader.size(), $undefined, _depth + 1, message.voucher);
message._voucher = "voucher";
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

LeaseEndAck.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
object.job = "";
object.attempt = 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.epoch = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.epoch = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
if (options.bytes === $String)
object.signature = "";
else {
object.signature = [];
if (options.bytes !== $Array)
object.signature = $util.newBuffer(object.signature);
}
object.dispute = "";
}
if (message.job != null && $Object.hasOwnProperty.call(message, "job"))
object.job = message.job;
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt"))
object.attempt = message.attempt;
if (message.epoch != null && $Object.hasOwnProperty.call(message, "epoch"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.epoch = typeof message.epoch === "number" ? $BigInt(message.epoch) : $util.Long.fromBits(message.epoch.low >>> 0, message.epoch.high >>> 0, true).toBigInt();
else if (typeof message.epoch === "number")
object.epoch = options.longs === $String ? $String(message.epoch) : message.epoch;
else
object.epoch = options.longs === $String ? $util.Long.prototype.toString.call(message.epoch) : options.longs === $Number ? new $util.LongBits(message.epoch.low >>> 0, message.epoch.high >>> 0).toNumber(true) : message.epoch;
if (message.signature != null && $Object.hasOwnProperty.call(message, "signature"))
object.signature = options.bytes === $String ? $util.base64.encode(message.signature, 0, message.signature.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.signature) : message.signature;
if (message.dispute != null && $Object.hasOwnProperty.call(message, "dispute"))
object.dispute = message.dispute;
if (message.voucher != null && $Object.hasOwnProperty.call(message, "voucher"))
object.voucher = $root.swarm.Voucher.toObject(message.voucher, options, _depth + 1);
return object;
};

LeaseEndAck.prototype.toJSON = function() {
return LeaseEndAck.toObject(this, $protobuf.util.toJSONOptions);
};

return LeaseEndAck;
})();

swarm.Output = (function() {

const Output = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

Output.prototype.peer = "";
Output.prototype.name = "";
Output.prototype.blob = null;

Output.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.peer != null && $Object.hasOwnProperty.call(message, "peer") && message.peer !== "")
writer.uint32(10).string(message.peer);
if (message.name != null && $Object.hasOwnProperty.call(message, "name") && message.name !== "")
writer.uint32(18).string(message.name);
if (message.blob != null && $Object.hasOwnProperty.call(message, "blob"))
$root.swarm.Blob.encode(message.blob, writer.uint32(26).fork(), _depth + 1).ldelim();
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

Output.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.Output();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.peer = value;
else
delete message.peer;
continue;
}
case 2: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.name = value;
else
delete message.name;
continue;
}
case 3: {
if (wireType !== 2)
break;
message.blob = $root.swarm.Blob.decode(reader, reader.size(), $undefined, _depth + 1, message.blob);
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

Output.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
object.peer = "";
object.name = "";
object.blob = null;
}
if (message.peer != null && $Object.hasOwnProperty.call(message, "peer"))
object.peer = message.peer;
if (message.name != null && $Object.hasOwnProperty.call(message, "name"))
object.name = message.name;
if (message.blob != null && $Object.hasOwnProperty.call(message, "blob"))
object.blob = $root.swarm.Blob.toObject(message.blob, options, _depth + 1);
return object;
};

Output.prototype.toJSON = function() {
return Output.toObject(this, $protobuf.util.toJSONOptions);
};

return Output;
})();

swarm.Result = (function() {

const Result = function (properties) {
this.outputs = [];
this.holders = [];
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

Result.prototype.job = "";
Result.prototype.attempt = 0;
Result.prototype.outcome = null;
Result.prototype.outputs = $util.emptyArray;
Result.prototype.log = null;
Result.prototype.holders = $util.emptyArray;
Result.prototype.lastReport = null;
Result.prototype.sync = null;
Result.prototype.scalars = null;

let $oneOfFields;

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Result.prototype, "_sync", {
get: $util.oneOfGetter($oneOfFields = ["sync"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(Result.prototype, "_scalars", {
get: $util.oneOfGetter($oneOfFields = ["scalars"]),
set: $util.oneOfSetter($oneOfFields)
});

Result.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.job != null && $Object.hasOwnProperty.call(message, "job") && message.job !== "")
writer.uint32(10).string(message.job);
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt") && message.attempt !== 0)
writer.uint32(16).uint32(message.attempt);
if (message.outcome != null && $Object.hasOwnProperty.call(message, "outcome"))
$root.swarm.Outcome.encode(message.outcome, writer.uint32(26).fork(), _depth + 1).ldelim();
if (message.outputs != null && message.outputs.length)
for (let i = 0; i < message.outputs.length; ++i)
$root.swarm.Output.encode(message.outputs[i], writer.uint32(34).fork(), _depth + 1).ldelim();
if (message.log != null && $Object.hasOwnProperty.call(message, "log"))
$root.swarm.Blob.encode(message.log, writer.uint32(42).fork(), _depth + 1).ldelim();
if (message.holders != null && message.holders.length)
for (let i = 0; i < message.holders.length; ++i)
writer.uint32(50).string(message.holders[i]);
if (message.lastReport != null && $Object.hasOwnProperty.call(message, "lastReport"))
$root.swarm.ProgramReport.encode(message.lastReport, writer.uint32(58).fork(), _depth + 1).ldelim();
if (message.sync != null && $Object.hasOwnProperty.call(message, "sync"))
$root.swarm.SyncState.encode(message.sync, writer.uint32(482).fork(), _depth + 1).ldelim();
if (message.scalars != null && $Object.hasOwnProperty.call(message, "scalars"))
$root.swarm.ScalarBatch.encode(message.scalars, writer.uint32(706).fork(), _depth + 1).ldelim();
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

Result.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.Result();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.job = value;
else
delete message.job;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.attempt = value;
else
delete message.attempt;
continue;
}
case 3: {
if (wireType !== 2)
break;
message.outcome = $root.swarm.Outcome.decode(reader, reader.size(), $undefined, _depth + 1, message.outcome);
continue;
}
case 4: {
if (wireType !== 2)
break;
if (!(message.outputs && message.outputs.length))
message.outputs = [];
message.outputs.push($root.swarm.Output.decode(reader, reader.size(), $undefined, _depth + 1));
continue;
}
case 5: {
if (wireType !== 2)
break;
message.log = $root.swarm.Blob.decode(reader, reader.size(), $undefined, _depth + 1, message.log);
continue;
}
case 6: {
if (wireType !== 2)
break;
if (!(message.holders && message.holders.length))
message.holders = [];
message.holders.push(reader.stringVerify());
continue;
}
case 7: {
if (wireType !== 2)
break;
message.lastReport = $root.swarm.ProgramReport.decode(reader, reader.size(), $undefined, _depth + 1, message.lastReport);
continue;
}
case 60: {
if (wireType !== 2)
break;
message.sync = $root.swarm.SyncState.decode(reader, reader.size(), $undefined, _depth + 1, message.sync);
message._sync = "sync";
continue;
}
case 88: {
if (wireType !== 2)
break;
message.scalars = $root.swarm.ScalarBatch.decode(reader, reader.size(), $undefined, _depth + 1, message.scalars);
message._scalars = "scalars";
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

Result.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.arrays || options.defaults) {
object.outputs = [];
object.holders = [];
}
if (options.defaults) {
object.job = "";
object.attempt = 0;
object.outcome = null;
object.log = null;
object.lastReport = null;
}
if (message.job != null && $Object.hasOwnProperty.call(message, "job"))
object.job = message.job;
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt"))
object.attempt = message.attempt;
if (message.outcome != null && $Object.hasOwnProperty.call(message, "outcome"))
object.outcome = $root.swarm.Outcome.toObject(message.outcome, options, _depth + 1);
if (message.outputs && message.outputs.length) {
object.outputs = $Array(message.outputs.length);
for (let j = 0; j < message.outputs.length; ++j)
object.outputs[j] = $root.swarm.Output.toObject(message.outputs[j], options, _depth + 1);
}
if (message.log != null && $Object.hasOwnProperty.call(message, "log"))
object.log = $root.swarm.Blob.toObject(message.log, options, _depth + 1);
if (message.holders && message.holders.length) {
object.holders = $Array(message.holders.length);
for (let j = 0; j < message.holders.length; ++j)
object.holders[j] = message.holders[j];
}
if (message.lastReport != null && $Object.hasOwnProperty.call(message, "lastReport"))
object.lastReport = $root.swarm.ProgramReport.toObject(message.lastReport, options, _depth + 1);
if (message.sync != null && $Object.hasOwnProperty.call(message, "sync"))
object.sync = $root.swarm.SyncState.toObject(message.sync, options, _depth + 1);
if (message.scalars != null && $Object.hasOwnProperty.call(message, "scalars"))
object.scalars = $root.swarm.ScalarBatch.toObject(message.scalars, options, _depth + 1);
return object;
};

Result.prototype.toJSON = function() {
return Result.toObject(this, $protobuf.util.toJSONOptions);
};

return Result;
})();

swarm.ResultAck = (function() {

const ResultAck = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

ResultAck.prototype.job = "";
ResultAck.prototype.attempt = 0;

ResultAck.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.job != null && $Object.hasOwnProperty.call(message, "job") && message.job !== "")
writer.uint32(10).string(message.job);
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt") && message.attempt !== 0)
writer.uint32(16).uint32(message.attempt);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

ResultAck.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.ResultAck();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.job = value;
else
delete message.job;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.attempt = value;
else
delete message.attempt;
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

ResultAck.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
object.job = "";
object.attempt = 0;
}
if (message.job != null && $Object.hasOwnProperty.call(message, "job"))
object.job = message.job;
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt"))
object.attempt = message.attempt;
return object;
};

ResultAck.prototype.toJSON = function() {
return ResultAck.toObject(this, $protobuf.util.toJSONOptions);
};

return ResultAck;
})();

swarm.StatusAsk = (function() {

const StatusAsk = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

StatusAsk.prototype.job = "";
StatusAsk.prototype.attempt = 0;
StatusAsk.prototype.poolProvider = null;

let $oneOfFields;

// Virtual OneOf for proto3 optional field
$Object.defineProperty(StatusAsk.prototype, "_poolProvider", {
get: $util.oneOfGetter($oneOfFields = ["poolProvider"]),
set: $util.oneOfSetter($oneOfFields)
});

StatusAsk.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.job != null && $Object.hasOwnProperty.call(message, "job") && message.job !== "")
writer.uint32(10).string(message.job);
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt") && message.attempt !== 0)
writer.uint32(16).uint32(message.attempt);
if (message.poolProvider != null && $Object.hasOwnProperty.call(message, "poolProvider"))
writer.uint32(1362).string(message.poolProvider);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

StatusAsk.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.StatusAsk();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.job = value;
else
delete message.job;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.attempt = value;
else
delete message.attempt;
continue;
}
case 170: {
if (wireType !== 2)
break;
message.poolProvider = reader.stringVerify();
message._poolProvider = "poolProvider";
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

StatusAsk.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
object.job = "";
object.attempt = 0;
}
if (message.job != null && $Object.hasOwnProperty.call(message, "job"))
object.job = message.job;
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt"))
object.attempt = message.attempt;
if (message.poolProvider != null && $Object.hasOwnProperty.call(message, "poolProvider"))
object.poolProvider = message.poolProvider;
return object;
};

StatusAsk.prototype.toJSON = function() {
return StatusAsk.toObject(this, $protobuf.util.toJSONOptions);
};

return StatusAsk;
})();

swarm.AdvertRequest = (function() {

const AdvertRequest = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

AdvertRequest.prototype.put = null;
AdvertRequest.prototype.get = null;

AdvertRequest.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.put != null && $Object.hasOwnProperty.call(message, "put"))
$root.swarm.AdvertPut.encode(message.put, writer.uint32(10).fork(), _depth + 1).ldelim();
if (message.get != null && $Object.hasOwnProperty.call(message, "get"))
$root.swarm.AdvertGet.encode(message.get, writer.uint32(18).fork(), _depth + 1).ldelim();
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

AdvertRequest.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.AdvertRequest();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
message.put = $root.swarm.AdvertPut.decode(reader, reader.size(), $undefined, _depth + 1, message.put);
continue;
}
case 2: {
if (wireType !== 2)
break;
message.get = $root.swarm.AdvertGet.decode(reader, reader.size(), $undefined, _depth + 1, message.get);
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

AdvertRequest.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
object.put = null;
object.get = null;
}
if (message.put != null && $Object.hasOwnProperty.call(message, "put"))
object.put = $root.swarm.AdvertPut.toObject(message.put, options, _depth + 1);
if (message.get != null && $Object.hasOwnProperty.call(message, "get"))
object.get = $root.swarm.AdvertGet.toObject(message.get, options, _depth + 1);
return object;
};

AdvertRequest.prototype.toJSON = function() {
return AdvertRequest.toObject(this, $protobuf.util.toJSONOptions);
};

return AdvertRequest;
})();

swarm.AdvertPut = (function() {

const AdvertPut = function (properties) {
this.keys = [];
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

AdvertPut.prototype.keys = $util.emptyArray;
AdvertPut.prototype.advert = $util.newBuffer([]);

AdvertPut.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.keys != null && message.keys.length)
for (let i = 0; i < message.keys.length; ++i)
writer.uint32(10).string(message.keys[i]);
if (message.advert != null && $Object.hasOwnProperty.call(message, "advert") && message.advert.length)
writer.uint32(18).bytes(message.advert);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

AdvertPut.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.AdvertPut();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if (!(message.keys && message.keys.length))
message.keys = [];
message.keys.push(reader.stringVerify());
continue;
}
case 2: {
if (wireType !== 2)
break;
if ((value = reader.bytes()).length)
message.advert = value;
else
delete message.advert;
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

AdvertPut.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.arrays || options.defaults)
object.keys = [];
if (options.defaults)
if (options.bytes === $String)
object.advert = "";
else {
object.advert = [];
if (options.bytes !== $Array)
object.advert = $util.newBuffer(object.advert);
}
if (message.keys && message.keys.length) {
object.keys = $Array(message.keys.length);
for (let j = 0; j < message.keys.length; ++j)
object.keys[j] = message.keys[j];
}
if (message.advert != null && $Object.hasOwnProperty.call(message, "advert"))
object.advert = options.bytes === $String ? $util.base64.encode(message.advert, 0, message.advert.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.advert) : message.advert;
return object;
};

AdvertPut.prototype.toJSON = function() {
return AdvertPut.toObject(this, $protobuf.util.toJSONOptions);
};

return AdvertPut;
})();

swarm.AdvertGet = (function() {

const AdvertGet = function (properties) {
this.keys = [];
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

AdvertGet.prototype.keys = $util.emptyArray;
AdvertGet.prototype.needs = null;
AdvertGet.prototype.limit = 0;
AdvertGet.prototype.cursor = "";
AdvertGet.prototype.sample = null;

let $oneOfFields;

// Virtual OneOf for proto3 optional field
$Object.defineProperty(AdvertGet.prototype, "_sample", {
get: $util.oneOfGetter($oneOfFields = ["sample"]),
set: $util.oneOfSetter($oneOfFields)
});

AdvertGet.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.keys != null && message.keys.length)
for (let i = 0; i < message.keys.length; ++i)
writer.uint32(10).string(message.keys[i]);
if (message.needs != null && $Object.hasOwnProperty.call(message, "needs"))
$root.swarm.Requirements.encode(message.needs, writer.uint32(18).fork(), _depth + 1).ldelim();
if (message.limit != null && $Object.hasOwnProperty.call(message, "limit") && message.limit !== 0)
writer.uint32(24).uint32(message.limit);
if (message.cursor != null && $Object.hasOwnProperty.call(message, "cursor") && message.cursor !== "")
writer.uint32(34).string(message.cursor);
if (message.sample != null && $Object.hasOwnProperty.call(message, "sample"))
$root.swarm.AdvertSample.encode(message.sample, writer.uint32(1362).fork(), _depth + 1).ldelim();
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

AdvertGet.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.AdvertGet();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if (!(message.keys && message.keys.length))
message.keys = [];
message.keys.push(reader.stringVerify());
continue;
}
case 2: {
if (wireType !== 2)
break;
message.needs = $root.swarm.Requirements.decode(reader, reader.size(), $undefined, _depth + 1, message.needs);
continue;
}
case 3: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.limit = value;
else
delete message.limit;
continue;
}
case 4: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.cursor = value;
else
delete message.cursor;
continue;
}
case 170: {
if (wireType !== 2)
break;
message.sample = $root.swarm.AdvertSample.decode(reader, reader.size(), $undefined, _depth + 1, message.sample);
message._sample = "sample";
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

AdvertGet.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.arrays || options.defaults)
object.keys = [];
if (options.defaults) {
object.needs = null;
object.limit = 0;
object.cursor = "";
}
if (message.keys && message.keys.length) {
object.keys = $Array(message.keys.length);
for (let j = 0; j < message.keys.length; ++j)
object.keys[j] = message.keys[j];
}
if (message.needs != null && $Object.hasOwnProperty.call(message, "needs"))
object.needs = $root.swarm.Requirements.toObject(message.needs, options, _depth + 1);
if (message.limit != null && $Object.hasOwnProperty.call(message, "limit"))
object.limit = message.limit;
if (message.cursor != null && $Object.hasOwnProperty.call(message, "cursor"))
object.cursor = message.cursor;
if (message.sample != null && $Object.hasOwnProperty.call(message, "sample"))
object.sample = $root.swarm.AdvertSample.toObject(message.sample, options, _depth + 1);
return object;
};

AdvertGet.prototype.toJSON = function() {
return AdvertGet.toObject(this, $protobuf.util.toJSONOptions);
};

return AdvertGet;
})();

swarm.AdvertSample = (function() {

const AdvertSample = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

AdvertSample.prototype.allUpTo = 0;
AdvertSample.prototype.cheapestFirst = false;

AdvertSample.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.allUpTo != null && $Object.hasOwnProperty.call(message, "allUpTo") && message.allUpTo !== 0)
writer.uint32(8).uint32(message.allUpTo);
if (message.cheapestFirst != null && $Object.hasOwnProperty.call(message, "cheapestFirst") && message.cheapestFirst !== false)
writer.uint32(16).bool(message.cheapestFirst);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

AdvertSample.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.AdvertSample();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.allUpTo = value;
else
delete message.allUpTo;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (value = reader.bool())
message.cheapestFirst = value;
else
delete message.cheapestFirst;
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

AdvertSample.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
object.allUpTo = 0;
object.cheapestFirst = false;
}
if (message.allUpTo != null && $Object.hasOwnProperty.call(message, "allUpTo"))
object.allUpTo = message.allUpTo;
if (message.cheapestFirst != null && $Object.hasOwnProperty.call(message, "cheapestFirst"))
object.cheapestFirst = message.cheapestFirst;
return object;
};

AdvertSample.prototype.toJSON = function() {
return AdvertSample.toObject(this, $protobuf.util.toJSONOptions);
};

return AdvertSample;
})();

swarm.AdvertRefusal = (function() {

const AdvertRefusal = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

AdvertRefusal.prototype.key = "";
AdvertRefusal.prototype.reason = "";

AdvertRefusal.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.key != null && $Object.hasOwnProperty.call(message, "key") && message.key !== "")
writer.uint32(10).string(message.key);
if (message.reason != null && $Object.hasOwnProperty.call(message, "reason") && message.reason !== "")
writer.uint32(18).string(message.reason);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

AdvertRefusal.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.AdvertRefusal();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.key = value;
else
delete message.key;
continue;
}
case 2: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.reason = value;
else
delete message.reason;
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

AdvertRefusal.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
object.key = "";
object.reason = "";
}
if (message.key != null && $Object.hasOwnProperty.call(message, "key"))
object.key = message.key;
if (message.reason != null && $Object.hasOwnProperty.call(message, "reason"))
object.reason = message.reason;
return object;
};

AdvertRefusal.prototype.toJSON = function() {
return AdvertRefusal.toObject(this, $protobuf.util.toJSONOptions);
};

return AdvertRefusal;
})();

swarm.AdvertReply = (function() {

const AdvertReply = function (properties) {
this.stored = [];
this.refused = [];
this.adverts = [];
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

AdvertReply.prototype.stored = $util.emptyArray;
AdvertReply.prototype.refused = $util.emptyArray;
AdvertReply.prototype.adverts = $util.emptyArray;
AdvertReply.prototype.seen = 0;
AdvertReply.prototype.matched = 0;
AdvertReply.prototype.cursor = "";

AdvertReply.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.stored != null && message.stored.length)
for (let i = 0; i < message.stored.length; ++i)
writer.uint32(10).string(message.stored[i]);
if (message.refused != null && message.refused.length)
for (let i = 0; i < message.refused.length; ++i)
$root.swarm.AdvertRefusal.encode(message.refused[i], writer.uint32(18).fork(), _depth + 1).ldelim();
if (message.adverts != null && message.adverts.length)
for (let i = 0; i < message.adverts.length; ++i)
writer.uint32(26).bytes(message.adverts[i]);
if (message.seen != null && $Object.hasOwnProperty.call(message, "seen") && message.seen !== 0)
writer.uint32(32).uint32(message.seen);
if (message.matched != null && $Object.hasOwnProperty.call(message, "matched") && message.matched !== 0)
writer.uint32(40).uint32(message.matched);
if (message.cursor != null && $Object.hasOwnProperty.call(message, "cursor") && message.cursor !== "")
writer.uint32(50).string(message.cursor);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

AdvertReply.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.AdvertReply();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if (!(message.stored && message.stored.length))
message.stored = [];
message.stored.push(reader.stringVerify());
continue;
}
case 2: {
if (wireType !== 2)
break;
if (!(message.refused && message.refused.length))
message.refused = [];
message.refused.push($root.swarm.AdvertRefusal.decode(reader, reader.size(), $undefined, _depth + 1));
continue;
}
case 3: {
if (wireType !== 2)
break;
if (!(message.adverts && message.adverts.length))
message.adverts = [];
message.adverts.push(reader.bytes());
continue;
}
case 4: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.seen = value;
else
delete message.seen;
continue;
}
case 5: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.matched = value;
else
delete message.matched;
continue;
}
case 6: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.cursor = value;
else
delete message.cursor;
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

AdvertReply.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.arrays || options.defaults) {
object.stored = [];
object.refused = [];
object.adverts = [];
}
if (options.defaults) {
object.seen = 0;
object.matched = 0;
object.cursor = "";
}
if (message.stored && message.stored.length) {
object.stored = $Array(message.stored.length);
for (let j = 0; j < message.stored.length; ++j)
object.stored[j] = message.stored[j];
}
if (message.refused && message.refused.length) {
object.refused = $Array(message.refused.length);
for (let j = 0; j < message.refused.length; ++j)
object.refused[j] = $root.swarm.AdvertRefusal.toObject(message.refused[j], options, _depth + 1);
}
if (message.adverts && message.adverts.length) {
object.adverts = $Array(message.adverts.length);
for (let j = 0; j < message.adverts.length; ++j)
object.adverts[j] = options.bytes === $String ? $util.base64.encode(message.adverts[j], 0, message.adverts[j].length) : options.bytes === $Array ? $Array.prototype.slice.call(message.adverts[j]) : message.adverts[j];
}
if (message.seen != null && $Object.hasOwnProperty.call(message, "seen"))
object.seen = message.seen;
if (message.matched != null && $Object.hasOwnProperty.call(message, "matched"))
object.matched = message.matched;
if (message.cursor != null && $Object.hasOwnProperty.call(message, "cursor"))
object.cursor = message.cursor;
return object;
};

AdvertReply.prototype.toJSON = function() {
return AdvertReply.toObject(this, $protobuf.util.toJSONOptions);
};

return AdvertReply;
})();

swarm.BlobChunk = (function() {

const BlobChunk = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

BlobChunk.prototype.sha256 = $util.newBuffer([]);
BlobChunk.prototype.length = 0;

BlobChunk.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.sha256 != null && $Object.hasOwnProperty.call(message, "sha256") && message.sha256.length)
writer.uint32(10).bytes(message.sha256);
if (message.length != null && $Object.hasOwnProperty.call(message, "length") && message.length !== 0)
writer.uint32(16).uint32(message.length);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

BlobChunk.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.BlobChunk();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.bytes()).length)
message.sha256 = value;
else
delete message.sha256;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.length = value;
else
delete message.length;
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

BlobChunk.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
if (options.bytes === $String)
object.sha256 = "";
else {
object.sha256 = [];
if (options.bytes !== $Array)
object.sha256 = $util.newBuffer(object.sha256);
}
object.length = 0;
}
if (message.sha256 != null && $Object.hasOwnProperty.call(message, "sha256"))
object.sha256 = options.bytes === $String ? $util.base64.encode(message.sha256, 0, message.sha256.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.sha256) : message.sha256;
if (message.length != null && $Object.hasOwnProperty.call(message, "length"))
object.length = message.length;
return object;
};

BlobChunk.prototype.toJSON = function() {
return BlobChunk.toObject(this, $protobuf.util.toJSONOptions);
};

return BlobChunk;
})();

swarm.BlobFile = (function() {

const BlobFile = function (properties) {
this.chunks = [];
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

BlobFile.prototype.path = "";
BlobFile.prototype.sizeBytes = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
BlobFile.prototype.chunks = $util.emptyArray;
BlobFile.prototype.sha256 = $util.newBuffer([]);
BlobFile.prototype.etag = "";
BlobFile.prototype.mtimeUs = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
BlobFile.prototype.mode = 0;

BlobFile.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.path != null && $Object.hasOwnProperty.call(message, "path") && message.path !== "")
writer.uint32(10).string(message.path);
if (message.sizeBytes != null && $Object.hasOwnProperty.call(message, "sizeBytes") && (typeof message.sizeBytes === "object" ? message.sizeBytes.low || message.sizeBytes.high : message.sizeBytes !== 0))
writer.uint32(16).uint64(message.sizeBytes);
if (message.chunks != null && message.chunks.length)
for (let i = 0; i < message.chunks.length; ++i)
$root.swarm.BlobChunk.encode(message.chunks[i], writer.uint32(26).fork(), _depth + 1).ldelim();
if (message.sha256 != null && $Object.hasOwnProperty.call(message, "sha256") && message.sha256.length)
writer.uint32(34).bytes(message.sha256);
if (message.mtimeUs != null && $Object.hasOwnProperty.call(message, "mtimeUs") && (typeof message.mtimeUs === "object" ? message.mtimeUs.low || message.mtimeUs.high : message.mtimeUs !== 0))
writer.uint32(48).uint64(message.mtimeUs);
if (message.mode != null && $Object.hasOwnProperty.call(message, "mode") && message.mode !== 0)
writer.uint32(56).uint32(message.mode);
if (message.etag != null && $Object.hasOwnProperty.call(message, "etag") && message.etag !== "")
writer.uint32(642).string(message.etag);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

BlobFile.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.BlobFile();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.path = value;
else
delete message.path;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.sizeBytes = value;
else
delete message.sizeBytes;
continue;
}
case 3: {
if (wireType !== 2)
break;
if (!(message.chunks && message.chunks.length))
message.chunks = [];
message.chunks.push($root.swarm.BlobChunk.decode(reader, reader.size(), $undefined, _depth + 1));
continue;
}
case 4: {
if (wireType !== 2)
break;
if ((value = reader.bytes()).length)
message.sha256 = value;
else
delete message.sha256;
continue;
}
case 80: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.etag = value;
else
delete message.etag;
continue;
}
case 6: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.mtimeUs = value;
else
delete message.mtimeUs;
continue;
}
case 7: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.mode = value;
else
delete message.mode;
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

BlobFile.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.arrays || options.defaults)
object.chunks = [];
if (options.defaults) {
object.path = "";
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.sizeBytes = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.sizeBytes = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
if (options.bytes === $String)
object.sha256 = "";
else {
object.sha256 = [];
if (options.bytes !== $Array)
object.sha256 = $util.newBuffer(object.sha256);
}
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.mtimeUs = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.mtimeUs = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
object.mode = 0;
object.etag = "";
}
if (message.path != null && $Object.hasOwnProperty.call(message, "path"))
object.path = message.path;
if (message.sizeBytes != null && $Object.hasOwnProperty.call(message, "sizeBytes"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.sizeBytes = typeof message.sizeBytes === "number" ? $BigInt(message.sizeBytes) : $util.Long.fromBits(message.sizeBytes.low >>> 0, message.sizeBytes.high >>> 0, true).toBigInt();
else if (typeof message.sizeBytes === "number")
object.sizeBytes = options.longs === $String ? $String(message.sizeBytes) : message.sizeBytes;
else
object.sizeBytes = options.longs === $String ? $util.Long.prototype.toString.call(message.sizeBytes) : options.longs === $Number ? new $util.LongBits(message.sizeBytes.low >>> 0, message.sizeBytes.high >>> 0).toNumber(true) : message.sizeBytes;
if (message.chunks && message.chunks.length) {
object.chunks = $Array(message.chunks.length);
for (let j = 0; j < message.chunks.length; ++j)
object.chunks[j] = $root.swarm.BlobChunk.toObject(message.chunks[j], options, _depth + 1);
}
if (message.sha256 != null && $Object.hasOwnProperty.call(message, "sha256"))
object.sha256 = options.bytes === $String ? $util.base64.encode(message.sha256, 0, message.sha256.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.sha256) : message.sha256;
if (message.mtimeUs != null && $Object.hasOwnProperty.call(message, "mtimeUs"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.mtimeUs = typeof message.mtimeUs === "number" ? $BigInt(message.mtimeUs) : $util.Long.fromBits(message.mtimeUs.low >>> 0, message.mtimeUs.high >>> 0, true).toBigInt();
else if (typeof message.mtimeUs === "number")
object.mtimeUs = options.longs === $String ? $String(message.mtimeUs) : message.mtimeUs;
else
object.mtimeUs = options.longs === $String ? $util.Long.prototype.toString.call(message.mtimeUs) : options.longs === $Number ? new $util.LongBits(message.mtimeUs.low >>> 0, message.mtimeUs.high >>> 0).toNumber(true) : message.mtimeUs;
if (message.mode != null && $Object.hasOwnProperty.call(message, "mode"))
object.mode = message.mode;
if (message.etag != null && $Object.hasOwnProperty.call(message, "etag"))
object.etag = message.etag;
return object;
};

BlobFile.prototype.toJSON = function() {
return BlobFile.toObject(this, $protobuf.util.toJSONOptions);
};

return BlobFile;
})();

swarm.BlobEntry = (function() {

const BlobEntry = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

BlobEntry.prototype.path = "";
BlobEntry.prototype.target = "";
BlobEntry.prototype.mtimeUs = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
BlobEntry.prototype.mode = 0;

BlobEntry.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.path != null && $Object.hasOwnProperty.call(message, "path") && message.path !== "")
writer.uint32(10).string(message.path);
if (message.target != null && $Object.hasOwnProperty.call(message, "target") && message.target !== "")
writer.uint32(18).string(message.target);
if (message.mtimeUs != null && $Object.hasOwnProperty.call(message, "mtimeUs") && (typeof message.mtimeUs === "object" ? message.mtimeUs.low || message.mtimeUs.high : message.mtimeUs !== 0))
writer.uint32(24).uint64(message.mtimeUs);
if (message.mode != null && $Object.hasOwnProperty.call(message, "mode") && message.mode !== 0)
writer.uint32(32).uint32(message.mode);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

BlobEntry.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.BlobEntry();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.path = value;
else
delete message.path;
continue;
}
case 2: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.target = value;
else
delete message.target;
continue;
}
case 3: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.mtimeUs = value;
else
delete message.mtimeUs;
continue;
}
case 4: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.mode = value;
else
delete message.mode;
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

BlobEntry.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
object.path = "";
object.target = "";
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.mtimeUs = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.mtimeUs = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
object.mode = 0;
}
if (message.path != null && $Object.hasOwnProperty.call(message, "path"))
object.path = message.path;
if (message.target != null && $Object.hasOwnProperty.call(message, "target"))
object.target = message.target;
if (message.mtimeUs != null && $Object.hasOwnProperty.call(message, "mtimeUs"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.mtimeUs = typeof message.mtimeUs === "number" ? $BigInt(message.mtimeUs) : $util.Long.fromBits(message.mtimeUs.low >>> 0, message.mtimeUs.high >>> 0, true).toBigInt();
else if (typeof message.mtimeUs === "number")
object.mtimeUs = options.longs === $String ? $String(message.mtimeUs) : message.mtimeUs;
else
object.mtimeUs = options.longs === $String ? $util.Long.prototype.toString.call(message.mtimeUs) : options.longs === $Number ? new $util.LongBits(message.mtimeUs.low >>> 0, message.mtimeUs.high >>> 0).toNumber(true) : message.mtimeUs;
if (message.mode != null && $Object.hasOwnProperty.call(message, "mode"))
object.mode = message.mode;
return object;
};

BlobEntry.prototype.toJSON = function() {
return BlobEntry.toObject(this, $protobuf.util.toJSONOptions);
};

return BlobEntry;
})();

swarm.BlobManifest = (function() {

const BlobManifest = function (properties) {
this.files = [];
this.entries = [];
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

BlobManifest.prototype.name = "";
BlobManifest.prototype.sizeBytes = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
BlobManifest.prototype.chunker = "";
BlobManifest.prototype.files = $util.emptyArray;
BlobManifest.prototype.hub = "";
BlobManifest.prototype.store = "";
BlobManifest.prototype.entries = $util.emptyArray;

BlobManifest.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.name != null && $Object.hasOwnProperty.call(message, "name") && message.name !== "")
writer.uint32(10).string(message.name);
if (message.sizeBytes != null && $Object.hasOwnProperty.call(message, "sizeBytes") && (typeof message.sizeBytes === "object" ? message.sizeBytes.low || message.sizeBytes.high : message.sizeBytes !== 0))
writer.uint32(16).uint64(message.sizeBytes);
if (message.chunker != null && $Object.hasOwnProperty.call(message, "chunker") && message.chunker !== "")
writer.uint32(26).string(message.chunker);
if (message.files != null && message.files.length)
for (let i = 0; i < message.files.length; ++i)
$root.swarm.BlobFile.encode(message.files[i], writer.uint32(34).fork(), _depth + 1).ldelim();
if (message.hub != null && $Object.hasOwnProperty.call(message, "hub") && message.hub !== "")
writer.uint32(42).string(message.hub);
if (message.entries != null && message.entries.length)
for (let i = 0; i < message.entries.length; ++i)
$root.swarm.BlobEntry.encode(message.entries[i], writer.uint32(50).fork(), _depth + 1).ldelim();
if (message.store != null && $Object.hasOwnProperty.call(message, "store") && message.store !== "")
writer.uint32(642).string(message.store);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

BlobManifest.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.BlobManifest();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.name = value;
else
delete message.name;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.sizeBytes = value;
else
delete message.sizeBytes;
continue;
}
case 3: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.chunker = value;
else
delete message.chunker;
continue;
}
case 4: {
if (wireType !== 2)
break;
if (!(message.files && message.files.length))
message.files = [];
message.files.push($root.swarm.BlobFile.decode(reader, reader.size(), $undefined, _depth + 1));
continue;
}
case 5: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.hub = value;
else
delete message.hub;
continue;
}
case 80: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.store = value;
else
delete message.store;
continue;
}
case 6: {
if (wireType !== 2)
break;
if (!(message.entries && message.entries.length))
message.entries = [];
message.entries.push($root.swarm.BlobEntry.decode(reader, reader.size(), $undefined, _depth + 1));
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

BlobManifest.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.arrays || options.defaults) {
object.files = [];
object.entries = [];
}
if (options.defaults) {
object.name = "";
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.sizeBytes = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.sizeBytes = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
object.chunker = "";
object.hub = "";
object.store = "";
}
if (message.name != null && $Object.hasOwnProperty.call(message, "name"))
object.name = message.name;
if (message.sizeBytes != null && $Object.hasOwnProperty.call(message, "sizeBytes"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.sizeBytes = typeof message.sizeBytes === "number" ? $BigInt(message.sizeBytes) : $util.Long.fromBits(message.sizeBytes.low >>> 0, message.sizeBytes.high >>> 0, true).toBigInt();
else if (typeof message.sizeBytes === "number")
object.sizeBytes = options.longs === $String ? $String(message.sizeBytes) : message.sizeBytes;
else
object.sizeBytes = options.longs === $String ? $util.Long.prototype.toString.call(message.sizeBytes) : options.longs === $Number ? new $util.LongBits(message.sizeBytes.low >>> 0, message.sizeBytes.high >>> 0).toNumber(true) : message.sizeBytes;
if (message.chunker != null && $Object.hasOwnProperty.call(message, "chunker"))
object.chunker = message.chunker;
if (message.files && message.files.length) {
object.files = $Array(message.files.length);
for (let j = 0; j < message.files.length; ++j)
object.files[j] = $root.swarm.BlobFile.toObject(message.files[j], options, _depth + 1);
}
if (message.hub != null && $Object.hasOwnProperty.call(message, "hub"))
object.hub = message.hub;
if (message.entries && message.entries.length) {
object.entries = $Array(message.entries.length);
for (let j = 0; j < message.entries.length; ++j)
object.entries[j] = $root.swarm.BlobEntry.toObject(message.entries[j], options, _depth + 1);
}
if (message.store != null && $Object.hasOwnProperty.call(message, "store"))
object.store = message.store;
return object;
};

BlobManifest.prototype.toJSON = function() {
return BlobManifest.toObject(this, $protobuf.util.toJSONOptions);
};

return BlobManifest;
})();

swarm.BlobRange = (function() {

const BlobRange = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

BlobRange.prototype.first = 0;
BlobRange.prototype.count = 0;

BlobRange.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.first != null && $Object.hasOwnProperty.call(message, "first") && message.first !== 0)
writer.uint32(8).uint32(message.first);
if (message.count != null && $Object.hasOwnProperty.call(message, "count") && message.count !== 0)
writer.uint32(16).uint32(message.count);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

BlobRange.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.BlobRange();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.first = value;
else
delete message.first;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.count = value;
else
delete message.count;
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

BlobRange.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
object.first = 0;
object.count = 0;
}
if (message.first != null && $Object.hasOwnProperty.call(message, "first"))
object.first = message.first;
if (message.count != null && $Object.hasOwnProperty.call(message, "count"))
object.count = message.count;
return object;
};

BlobRange.prototype.toJSON = function() {
return BlobRange.toObject(this, $protobuf.util.toJSONOptions);
};

return BlobRange;
})();

swarm.BlobRequest = (function() {

const BlobRequest = function (properties) {
this.chunks = [];
this.links = [];
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

BlobRequest.prototype.kind = "";
BlobRequest.prototype.job = "";
BlobRequest.prototype.attempt = 0;
BlobRequest.prototype.address = "";
BlobRequest.prototype.manifest = false;
BlobRequest.prototype.have = false;
BlobRequest.prototype.chunks = $util.emptyArray;
BlobRequest.prototype.links = $util.emptyArray;

BlobRequest.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.kind != null && $Object.hasOwnProperty.call(message, "kind") && message.kind !== "")
writer.uint32(10).string(message.kind);
if (message.job != null && $Object.hasOwnProperty.call(message, "job") && message.job !== "")
writer.uint32(18).string(message.job);
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt") && message.attempt !== 0)
writer.uint32(24).uint32(message.attempt);
if (message.address != null && $Object.hasOwnProperty.call(message, "address") && message.address !== "")
writer.uint32(34).string(message.address);
if (message.manifest != null && $Object.hasOwnProperty.call(message, "manifest") && message.manifest !== false)
writer.uint32(40).bool(message.manifest);
if (message.have != null && $Object.hasOwnProperty.call(message, "have") && message.have !== false)
writer.uint32(48).bool(message.have);
if (message.chunks != null && message.chunks.length)
for (let i = 0; i < message.chunks.length; ++i)
$root.swarm.BlobRange.encode(message.chunks[i], writer.uint32(58).fork(), _depth + 1).ldelim();
if (message.links != null && message.links.length)
writer.uint32(642).uint32s(message.links);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

BlobRequest.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.BlobRequest();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.kind = value;
else
delete message.kind;
continue;
}
case 2: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.job = value;
else
delete message.job;
continue;
}
case 3: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.attempt = value;
else
delete message.attempt;
continue;
}
case 4: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.address = value;
else
delete message.address;
continue;
}
case 5: {
if (wireType !== 0)
break;
if (value = reader.bool())
message.manifest = value;
else
delete message.manifest;
continue;
}
case 6: {
if (wireType !== 0)
break;
if (value = reader.bool())
message.have = value;
else
delete message.have;
continue;
}
case 7: {
if (wireType !== 2)
break;
if (!(message.chunks && message.chunks.length))
message.chunks = [];
message.chunks.push($root.swarm.BlobRange.decode(reader, reader.size(), $undefined, _depth + 1));
continue;
}
case 80: {
if (wireType === 2) {
if (!(message.links && message.links.length))
message.links = [];
reader.uint32s(message.links);
continue;
}
if (wireType !== 0)
break;
if (!(message.links && message.links.length))
message.links = [];
message.links.push(reader.uint32());
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

BlobRequest.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.arrays || options.defaults) {
object.chunks = [];
object.links = [];
}
if (options.defaults) {
object.kind = "";
object.job = "";
object.attempt = 0;
object.address = "";
object.manifest = false;
object.have = false;
}
if (message.kind != null && $Object.hasOwnProperty.call(message, "kind"))
object.kind = message.kind;
if (message.job != null && $Object.hasOwnProperty.call(message, "job"))
object.job = message.job;
if (message.attempt != null && $Object.hasOwnProperty.call(message, "attempt"))
object.attempt = message.attempt;
if (message.address != null && $Object.hasOwnProperty.call(message, "address"))
object.address = message.address;
if (message.manifest != null && $Object.hasOwnProperty.call(message, "manifest"))
object.manifest = message.manifest;
if (message.have != null && $Object.hasOwnProperty.call(message, "have"))
object.have = message.have;
if (message.chunks && message.chunks.length) {
object.chunks = $Array(message.chunks.length);
for (let j = 0; j < message.chunks.length; ++j)
object.chunks[j] = $root.swarm.BlobRange.toObject(message.chunks[j], options, _depth + 1);
}
if (message.links && message.links.length) {
object.links = $Array(message.links.length);
for (let j = 0; j < message.links.length; ++j)
object.links[j] = message.links[j];
}
return object;
};

BlobRequest.prototype.toJSON = function() {
return BlobRequest.toObject(this, $protobuf.util.toJSONOptions);
};

return BlobRequest;
})();

swarm.BlobReply = (function() {

const BlobReply = function (properties) {
this.links = [];
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

BlobReply.prototype.code = "";
BlobReply.prototype.message = "";
BlobReply.prototype.manifest = $util.newBuffer([]);
BlobReply.prototype.have = $util.newBuffer([]);
BlobReply.prototype.links = $util.emptyArray;

BlobReply.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.code != null && $Object.hasOwnProperty.call(message, "code") && message.code !== "")
writer.uint32(10).string(message.code);
if (message.message != null && $Object.hasOwnProperty.call(message, "message") && message.message !== "")
writer.uint32(18).string(message.message);
if (message.manifest != null && $Object.hasOwnProperty.call(message, "manifest") && message.manifest.length)
writer.uint32(26).bytes(message.manifest);
if (message.have != null && $Object.hasOwnProperty.call(message, "have") && message.have.length)
writer.uint32(34).bytes(message.have);
if (message.links != null && message.links.length)
for (let i = 0; i < message.links.length; ++i)
writer.uint32(642).string(message.links[i]);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

BlobReply.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.BlobReply();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.code = value;
else
delete message.code;
continue;
}
case 2: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.message = value;
else
delete message.message;
continue;
}
case 3: {
if (wireType !== 2)
break;
if ((value = reader.bytes()).length)
message.manifest = value;
else
delete message.manifest;
continue;
}
case 4: {
if (wireType !== 2)
break;
if ((value = reader.bytes()).length)
message.have = value;
else
delete message.have;
continue;
}
case 80: {
if (wireType !== 2)
break;
if (!(message.links && message.links.length))
message.links = [];
message.links.push(reader.stringVerify());
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

BlobReply.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.arrays || options.defaults)
object.links = [];
if (options.defaults) {
object.code = "";
object.message = "";
if (options.bytes === $String)
object.manifest = "";
else {
object.manifest = [];
if (options.bytes !== $Array)
object.manifest = $util.newBuffer(object.manifest);
}
if (options.bytes === $String)
object.have = "";
else {
object.have = [];
if (options.bytes !== $Array)
object.have = $util.newBuffer(object.have);
}
}
if (message.code != null && $Object.hasOwnProperty.call(message, "code"))
object.code = message.code;
if (message.message != null && $Object.hasOwnProperty.call(message, "message"))
object.message = message.message;
if (message.manifest != null && $Object.hasOwnProperty.call(message, "manifest"))
object.manifest = options.bytes === $String ? $util.base64.encode(message.manifest, 0, message.manifest.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.manifest) : message.manifest;
if (message.have != null && $Object.hasOwnProperty.call(message, "have"))
object.have = options.bytes === $String ? $util.base64.encode(message.have, 0, message.have.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.have) : message.have;
if (message.links && message.links.length) {
object.links = $Array(message.links.length);
for (let j = 0; j < message.links.length; ++j)
object.links[j] = message.links[j];
}
return object;
};

BlobReply.prototype.toJSON = function() {
return BlobReply.toObject(this, $protobuf.util.toJSONOptions);
};

return BlobReply;
})();

swarm.NetworkSeed = (function() {

const NetworkSeed = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

NetworkSeed.prototype.peer = $util.newBuffer([]);
NetworkSeed.prototype.address = "";

NetworkSeed.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.peer != null && $Object.hasOwnProperty.call(message, "peer") && message.peer.length)
writer.uint32(10).bytes(message.peer);
if (message.address != null && $Object.hasOwnProperty.call(message, "address") && message.address !== "")
writer.uint32(18).string(message.address);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

NetworkSeed.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.NetworkSeed();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.bytes()).length)
message.peer = value;
else
delete message.peer;
continue;
}
case 2: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.address = value;
else
delete message.address;
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

NetworkSeed.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
if (options.bytes === $String)
object.peer = "";
else {
object.peer = [];
if (options.bytes !== $Array)
object.peer = $util.newBuffer(object.peer);
}
object.address = "";
}
if (message.peer != null && $Object.hasOwnProperty.call(message, "peer"))
object.peer = options.bytes === $String ? $util.base64.encode(message.peer, 0, message.peer.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.peer) : message.peer;
if (message.address != null && $Object.hasOwnProperty.call(message, "address"))
object.address = message.address;
return object;
};

NetworkSeed.prototype.toJSON = function() {
return NetworkSeed.toObject(this, $protobuf.util.toJSONOptions);
};

return NetworkSeed;
})();

swarm.NetworkRules = (function() {

const NetworkRules = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

NetworkRules.prototype.strangersPercent = 0;

NetworkRules.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.strangersPercent != null && $Object.hasOwnProperty.call(message, "strangersPercent") && message.strangersPercent !== 0)
writer.uint32(8).uint32(message.strangersPercent);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

NetworkRules.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.NetworkRules();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.strangersPercent = value;
else
delete message.strangersPercent;
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

NetworkRules.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults)
object.strangersPercent = 0;
if (message.strangersPercent != null && $Object.hasOwnProperty.call(message, "strangersPercent"))
object.strangersPercent = message.strangersPercent;
return object;
};

NetworkRules.prototype.toJSON = function() {
return NetworkRules.toObject(this, $protobuf.util.toJSONOptions);
};

return NetworkRules;
})();

swarm.NetworkFile = (function() {

const NetworkFile = function (properties) {
this.keepers = [];
this.seeds = [];
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

NetworkFile.prototype.network = "";
NetworkFile.prototype.version = 0;
NetworkFile.prototype.madeAt = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
NetworkFile.prototype.endsAt = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
NetworkFile.prototype.keepers = $util.emptyArray;
NetworkFile.prototype.threshold = 0;
NetworkFile.prototype.seeds = $util.emptyArray;
NetworkFile.prototype.rules = null;
NetworkFile.prototype.exclusions = $util.newBuffer([]);

NetworkFile.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.network != null && $Object.hasOwnProperty.call(message, "network") && message.network !== "")
writer.uint32(10).string(message.network);
if (message.version != null && $Object.hasOwnProperty.call(message, "version") && message.version !== 0)
writer.uint32(16).uint32(message.version);
if (message.madeAt != null && $Object.hasOwnProperty.call(message, "madeAt") && (typeof message.madeAt === "object" ? message.madeAt.low || message.madeAt.high : message.madeAt !== 0))
writer.uint32(24).uint64(message.madeAt);
if (message.endsAt != null && $Object.hasOwnProperty.call(message, "endsAt") && (typeof message.endsAt === "object" ? message.endsAt.low || message.endsAt.high : message.endsAt !== 0))
writer.uint32(32).uint64(message.endsAt);
if (message.keepers != null && message.keepers.length)
for (let i = 0; i < message.keepers.length; ++i)
writer.uint32(42).bytes(message.keepers[i]);
if (message.threshold != null && $Object.hasOwnProperty.call(message, "threshold") && message.threshold !== 0)
writer.uint32(48).uint32(message.threshold);
if (message.seeds != null && message.seeds.length)
for (let i = 0; i < message.seeds.length; ++i)
$root.swarm.NetworkSeed.encode(message.seeds[i], writer.uint32(58).fork(), _depth + 1).ldelim();
if (message.rules != null && $Object.hasOwnProperty.call(message, "rules"))
$root.swarm.NetworkRules.encode(message.rules, writer.uint32(66).fork(), _depth + 1).ldelim();
if (message.exclusions != null && $Object.hasOwnProperty.call(message, "exclusions") && message.exclusions.length)
writer.uint32(74).bytes(message.exclusions);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

NetworkFile.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.NetworkFile();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.network = value;
else
delete message.network;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.version = value;
else
delete message.version;
continue;
}
case 3: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.madeAt = value;
else
delete message.madeAt;
continue;
}
case 4: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.endsAt = value;
else
delete message.endsAt;
continue;
}
case 5: {
if (wireType !== 2)
break;
if (!(message.keepers && message.keepers.length))
message.keepers = [];
message.keepers.push(reader.bytes());
continue;
}
case 6: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.threshold = value;
else
delete message.threshold;
continue;
}
case 7: {
if (wireType !== 2)
break;
if (!(message.seeds && message.seeds.length))
message.seeds = [];
message.seeds.push($root.swarm.NetworkSeed.decode(reader, reader.size(), $undefined, _depth + 1));
continue;
}
case 8: {
if (wireType !== 2)
break;
message.rules = $root.swarm.NetworkRules.decode(reader, reader.size(), $undefined, _depth + 1, message.rules);
continue;
}
case 9: {
if (wireType !== 2)
break;
if ((value = reader.bytes()).length)
message.exclusions = value;
else
delete message.exclusions;
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

NetworkFile.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.arrays || options.defaults) {
object.keepers = [];
object.seeds = [];
}
if (options.defaults) {
object.network = "";
object.version = 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.madeAt = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.madeAt = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.endsAt = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.endsAt = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
object.threshold = 0;
object.rules = null;
if (options.bytes === $String)
object.exclusions = "";
else {
object.exclusions = [];
if (options.bytes !== $Array)
object.exclusions = $util.newBuffer(object.exclusions);
}
}
if (message.network != null && $Object.hasOwnProperty.call(message, "network"))
object.network = message.network;
if (message.version != null && $Object.hasOwnProperty.call(message, "version"))
object.version = message.version;
if (message.madeAt != null && $Object.hasOwnProperty.call(message, "madeAt"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.madeAt = typeof message.madeAt === "number" ? $BigInt(message.madeAt) : $util.Long.fromBits(message.madeAt.low >>> 0, message.madeAt.high >>> 0, true).toBigInt();
else if (typeof message.madeAt === "number")
object.madeAt = options.longs === $String ? $String(message.madeAt) : message.madeAt;
else
object.madeAt = options.longs === $String ? $util.Long.prototype.toString.call(message.madeAt) : options.longs === $Number ? new $util.LongBits(message.madeAt.low >>> 0, message.madeAt.high >>> 0).toNumber(true) : message.madeAt;
if (message.endsAt != null && $Object.hasOwnProperty.call(message, "endsAt"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.endsAt = typeof message.endsAt === "number" ? $BigInt(message.endsAt) : $util.Long.fromBits(message.endsAt.low >>> 0, message.endsAt.high >>> 0, true).toBigInt();
else if (typeof message.endsAt === "number")
object.endsAt = options.longs === $String ? $String(message.endsAt) : message.endsAt;
else
object.endsAt = options.longs === $String ? $util.Long.prototype.toString.call(message.endsAt) : options.longs === $Number ? new $util.LongBits(message.endsAt.low >>> 0, message.endsAt.high >>> 0).toNumber(true) : message.endsAt;
if (message.keepers && message.keepers.length) {
object.keepers = $Array(message.keepers.length);
for (let j = 0; j < message.keepers.length; ++j)
object.keepers[j] = options.bytes === $String ? $util.base64.encode(message.keepers[j], 0, message.keepers[j].length) : options.bytes === $Array ? $Array.prototype.slice.call(message.keepers[j]) : message.keepers[j];
}
if (message.threshold != null && $Object.hasOwnProperty.call(message, "threshold"))
object.threshold = message.threshold;
if (message.seeds && message.seeds.length) {
object.seeds = $Array(message.seeds.length);
for (let j = 0; j < message.seeds.length; ++j)
object.seeds[j] = $root.swarm.NetworkSeed.toObject(message.seeds[j], options, _depth + 1);
}
if (message.rules != null && $Object.hasOwnProperty.call(message, "rules"))
object.rules = $root.swarm.NetworkRules.toObject(message.rules, options, _depth + 1);
if (message.exclusions != null && $Object.hasOwnProperty.call(message, "exclusions"))
object.exclusions = options.bytes === $String ? $util.base64.encode(message.exclusions, 0, message.exclusions.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.exclusions) : message.exclusions;
return object;
};

NetworkFile.prototype.toJSON = function() {
return NetworkFile.toObject(this, $protobuf.util.toJSONOptions);
};

return NetworkFile;
})();

swarm.Exclusion = (function() {

const Exclusion = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

Exclusion.prototype.peer = "";
Exclusion.prototype.why = "";
Exclusion.prototype.until = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
Exclusion.prototype.proof = $util.newBuffer([]);

Exclusion.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.peer != null && $Object.hasOwnProperty.call(message, "peer") && message.peer !== "")
writer.uint32(10).string(message.peer);
if (message.why != null && $Object.hasOwnProperty.call(message, "why") && message.why !== "")
writer.uint32(18).string(message.why);
if (message.until != null && $Object.hasOwnProperty.call(message, "until") && (typeof message.until === "object" ? message.until.low || message.until.high : message.until !== 0))
writer.uint32(24).uint64(message.until);
if (message.proof != null && $Object.hasOwnProperty.call(message, "proof") && message.proof.length)
writer.uint32(34).bytes(message.proof);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

Exclusion.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.Exclusion();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.peer = value;
else
delete message.peer;
continue;
}
case 2: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.why = value;
else
delete message.why;
continue;
}
case 3: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.until = value;
else
delete message.until;
continue;
}
case 4: {
if (wireType !== 2)
break;
if ((value = reader.bytes()).length)
message.proof = value;
else
delete message.proof;
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

Exclusion.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
object.peer = "";
object.why = "";
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.until = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.until = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
if (options.bytes === $String)
object.proof = "";
else {
object.proof = [];
if (options.bytes !== $Array)
object.proof = $util.newBuffer(object.proof);
}
}
if (message.peer != null && $Object.hasOwnProperty.call(message, "peer"))
object.peer = message.peer;
if (message.why != null && $Object.hasOwnProperty.call(message, "why"))
object.why = message.why;
if (message.until != null && $Object.hasOwnProperty.call(message, "until"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.until = typeof message.until === "number" ? $BigInt(message.until) : $util.Long.fromBits(message.until.low >>> 0, message.until.high >>> 0, true).toBigInt();
else if (typeof message.until === "number")
object.until = options.longs === $String ? $String(message.until) : message.until;
else
object.until = options.longs === $String ? $util.Long.prototype.toString.call(message.until) : options.longs === $Number ? new $util.LongBits(message.until.low >>> 0, message.until.high >>> 0).toNumber(true) : message.until;
if (message.proof != null && $Object.hasOwnProperty.call(message, "proof"))
object.proof = options.bytes === $String ? $util.base64.encode(message.proof, 0, message.proof.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.proof) : message.proof;
return object;
};

Exclusion.prototype.toJSON = function() {
return Exclusion.toObject(this, $protobuf.util.toJSONOptions);
};

return Exclusion;
})();

swarm.ExclusionList = (function() {

const ExclusionList = function (properties) {
this.exclusions = [];
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

ExclusionList.prototype.exclusions = $util.emptyArray;

ExclusionList.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.exclusions != null && message.exclusions.length)
for (let i = 0; i < message.exclusions.length; ++i)
$root.swarm.Exclusion.encode(message.exclusions[i], writer.uint32(10).fork(), _depth + 1).ldelim();
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

ExclusionList.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.ExclusionList();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if (!(message.exclusions && message.exclusions.length))
message.exclusions = [];
message.exclusions.push($root.swarm.Exclusion.decode(reader, reader.size(), $undefined, _depth + 1));
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

ExclusionList.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.arrays || options.defaults)
object.exclusions = [];
if (message.exclusions && message.exclusions.length) {
object.exclusions = $Array(message.exclusions.length);
for (let j = 0; j < message.exclusions.length; ++j)
object.exclusions[j] = $root.swarm.Exclusion.toObject(message.exclusions[j], options, _depth + 1);
}
return object;
};

ExclusionList.prototype.toJSON = function() {
return ExclusionList.toObject(this, $protobuf.util.toJSONOptions);
};

return ExclusionList;
})();

swarm.SignedNetworkFile = (function() {

const SignedNetworkFile = function (properties) {
this.signatures = [];
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

SignedNetworkFile.prototype.file = $util.newBuffer([]);
SignedNetworkFile.prototype.signatures = $util.emptyArray;
SignedNetworkFile.prototype.exclusions = $util.newBuffer([]);
SignedNetworkFile.prototype.before = $util.newBuffer([]);

SignedNetworkFile.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.file != null && $Object.hasOwnProperty.call(message, "file") && message.file.length)
writer.uint32(10).bytes(message.file);
if (message.signatures != null && message.signatures.length)
for (let i = 0; i < message.signatures.length; ++i)
writer.uint32(18).bytes(message.signatures[i]);
if (message.exclusions != null && $Object.hasOwnProperty.call(message, "exclusions") && message.exclusions.length)
writer.uint32(26).bytes(message.exclusions);
if (message.before != null && $Object.hasOwnProperty.call(message, "before") && message.before.length)
writer.uint32(34).bytes(message.before);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

SignedNetworkFile.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.SignedNetworkFile();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.bytes()).length)
message.file = value;
else
delete message.file;
continue;
}
case 2: {
if (wireType !== 2)
break;
if (!(message.signatures && message.signatures.length))
message.signatures = [];
message.signatures.push(reader.bytes());
continue;
}
case 3: {
if (wireType !== 2)
break;
if ((value = reader.bytes()).length)
message.exclusions = value;
else
delete message.exclusions;
continue;
}
case 4: {
if (wireType !== 2)
break;
if ((value = reader.bytes()).length)
message.before = value;
else
delete message.before;
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

SignedNetworkFile.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.arrays || options.defaults)
object.signatures = [];
if (options.defaults) {
if (options.bytes === $String)
object.file = "";
else {
object.file = [];
if (options.bytes !== $Array)
object.file = $util.newBuffer(object.file);
}
if (options.bytes === $String)
object.exclusions = "";
else {
object.exclusions = [];
if (options.bytes !== $Array)
object.exclusions = $util.newBuffer(object.exclusions);
}
if (options.bytes === $String)
object.before = "";
else {
object.before = [];
if (options.bytes !== $Array)
object.before = $util.newBuffer(object.before);
}
}
if (message.file != null && $Object.hasOwnProperty.call(message, "file"))
object.file = options.bytes === $String ? $util.base64.encode(message.file, 0, message.file.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.file) : message.file;
if (message.signatures && message.signatures.length) {
object.signatures = $Array(message.signatures.length);
for (let j = 0; j < message.signatures.length; ++j)
object.signatures[j] = options.bytes === $String ? $util.base64.encode(message.signatures[j], 0, message.signatures[j].length) : options.bytes === $Array ? $Array.prototype.slice.call(message.signatures[j]) : message.signatures[j];
}
if (message.exclusions != null && $Object.hasOwnProperty.call(message, "exclusions"))
object.exclusions = options.bytes === $String ? $util.base64.encode(message.exclusions, 0, message.exclusions.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.exclusions) : message.exclusions;
if (message.before != null && $Object.hasOwnProperty.call(message, "before"))
object.before = options.bytes === $String ? $util.base64.encode(message.before, 0, message.before.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.before) : message.before;
return object;
};

SignedNetworkFile.prototype.toJSON = function() {
return SignedNetworkFile.toObject(this, $protobuf.util.toJSONOptions);
};

return SignedNetworkFile;
})();

swarm.NetworkFileAsk = (function() {

const NetworkFileAsk = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

NetworkFileAsk.prototype.version = 0;
NetworkFileAsk.prototype.exclusions = false;

NetworkFileAsk.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.version != null && $Object.hasOwnProperty.call(message, "version") && message.version !== 0)
writer.uint32(8).uint32(message.version);
if (message.exclusions != null && $Object.hasOwnProperty.call(message, "exclusions") && message.exclusions !== false)
writer.uint32(16).bool(message.exclusions);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

NetworkFileAsk.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.NetworkFileAsk();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.version = value;
else
delete message.version;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (value = reader.bool())
message.exclusions = value;
else
delete message.exclusions;
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

NetworkFileAsk.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
object.version = 0;
object.exclusions = false;
}
if (message.version != null && $Object.hasOwnProperty.call(message, "version"))
object.version = message.version;
if (message.exclusions != null && $Object.hasOwnProperty.call(message, "exclusions"))
object.exclusions = message.exclusions;
return object;
};

NetworkFileAsk.prototype.toJSON = function() {
return NetworkFileAsk.toObject(this, $protobuf.util.toJSONOptions);
};

return NetworkFileAsk;
})();

swarm.NetworkFileAnswer = (function() {

const NetworkFileAnswer = function (properties) {
this.files = [];
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

NetworkFileAnswer.prototype.version = 0;
NetworkFileAnswer.prototype.files = $util.emptyArray;
NetworkFileAnswer.prototype.exclusions = $util.newBuffer([]);

NetworkFileAnswer.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.version != null && $Object.hasOwnProperty.call(message, "version") && message.version !== 0)
writer.uint32(8).uint32(message.version);
if (message.files != null && message.files.length)
for (let i = 0; i < message.files.length; ++i)
writer.uint32(18).bytes(message.files[i]);
if (message.exclusions != null && $Object.hasOwnProperty.call(message, "exclusions") && message.exclusions.length)
writer.uint32(26).bytes(message.exclusions);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

NetworkFileAnswer.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.NetworkFileAnswer();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.version = value;
else
delete message.version;
continue;
}
case 2: {
if (wireType !== 2)
break;
if (!(message.files && message.files.length))
message.files = [];
message.files.push(reader.bytes());
continue;
}
case 3: {
if (wireType !== 2)
break;
if ((value = reader.bytes()).length)
message.exclusions = value;
else
delete message.exclusions;
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

NetworkFileAnswer.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.arrays || options.defaults)
object.files = [];
if (options.defaults) {
object.version = 0;
if (options.bytes === $String)
object.exclusions = "";
else {
object.exclusions = [];
if (options.bytes !== $Array)
object.exclusions = $util.newBuffer(object.exclusions);
}
}
if (message.version != null && $Object.hasOwnProperty.call(message, "version"))
object.version = message.version;
if (message.files && message.files.length) {
object.files = $Array(message.files.length);
for (let j = 0; j < message.files.length; ++j)
object.files[j] = options.bytes === $String ? $util.base64.encode(message.files[j], 0, message.files[j].length) : options.bytes === $Array ? $Array.prototype.slice.call(message.files[j]) : message.files[j];
}
if (message.exclusions != null && $Object.hasOwnProperty.call(message, "exclusions"))
object.exclusions = options.bytes === $String ? $util.base64.encode(message.exclusions, 0, message.exclusions.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.exclusions) : message.exclusions;
return object;
};

NetworkFileAnswer.prototype.toJSON = function() {
return NetworkFileAnswer.toObject(this, $protobuf.util.toJSONOptions);
};

return NetworkFileAnswer;
})();

swarm.NetworkAdmin = (function() {

const NetworkAdmin = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

NetworkAdmin.prototype.peer = "";
NetworkAdmin.prototype.since = 0;

NetworkAdmin.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.peer != null && $Object.hasOwnProperty.call(message, "peer") && message.peer !== "")
writer.uint32(10).string(message.peer);
if (message.since != null && $Object.hasOwnProperty.call(message, "since") && message.since !== 0)
writer.uint32(16).uint32(message.since);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

NetworkAdmin.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.NetworkAdmin();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.peer = value;
else
delete message.peer;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.since = value;
else
delete message.since;
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

NetworkAdmin.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
object.peer = "";
object.since = 0;
}
if (message.peer != null && $Object.hasOwnProperty.call(message, "peer"))
object.peer = message.peer;
if (message.since != null && $Object.hasOwnProperty.call(message, "since"))
object.since = message.since;
return object;
};

NetworkAdmin.prototype.toJSON = function() {
return NetworkAdmin.toObject(this, $protobuf.util.toJSONOptions);
};

return NetworkAdmin;
})();

swarm.MemberRecord = (function() {

const MemberRecord = function (properties) {
this.admins = [];
this.kept = [];
this.keys = [];
this.overrides = [];
this.discarded = [];
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

MemberRecord.prototype.kind = "";
MemberRecord.prototype.by = "";
MemberRecord.prototype.madeAt = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
MemberRecord.prototype.version = 0;
MemberRecord.prototype.admins = $util.emptyArray;
MemberRecord.prototype.kept = $util.emptyArray;
MemberRecord.prototype.name = "";
MemberRecord.prototype.key = "";
MemberRecord.prototype.keys = $util.emptyArray;
MemberRecord.prototype.invitation = "";
MemberRecord.prototype.overrides = $util.emptyArray;
MemberRecord.prototype.endsAt = $util.Long ? $util.Long.fromBits(0,0,true) : 0;
MemberRecord.prototype.label = "";
MemberRecord.prototype.role = "";
MemberRecord.prototype.appointment = null;
MemberRecord.prototype.sequence = null;
MemberRecord.prototype.discarded = $util.emptyArray;
MemberRecord.prototype.rule = null;
MemberRecord.prototype.value = null;

let $oneOfFields;

// Virtual OneOf for proto3 optional field
$Object.defineProperty(MemberRecord.prototype, "_appointment", {
get: $util.oneOfGetter($oneOfFields = ["appointment"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(MemberRecord.prototype, "_sequence", {
get: $util.oneOfGetter($oneOfFields = ["sequence"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(MemberRecord.prototype, "_rule", {
get: $util.oneOfGetter($oneOfFields = ["rule"]),
set: $util.oneOfSetter($oneOfFields)
});

// Virtual OneOf for proto3 optional field
$Object.defineProperty(MemberRecord.prototype, "_value", {
get: $util.oneOfGetter($oneOfFields = ["value"]),
set: $util.oneOfSetter($oneOfFields)
});

MemberRecord.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.kind != null && $Object.hasOwnProperty.call(message, "kind") && message.kind !== "")
writer.uint32(10).string(message.kind);
if (message.by != null && $Object.hasOwnProperty.call(message, "by") && message.by !== "")
writer.uint32(18).string(message.by);
if (message.madeAt != null && $Object.hasOwnProperty.call(message, "madeAt") && (typeof message.madeAt === "object" ? message.madeAt.low || message.madeAt.high : message.madeAt !== 0))
writer.uint32(24).uint64(message.madeAt);
if (message.version != null && $Object.hasOwnProperty.call(message, "version") && message.version !== 0)
writer.uint32(32).uint32(message.version);
if (message.admins != null && message.admins.length)
for (let i = 0; i < message.admins.length; ++i)
$root.swarm.NetworkAdmin.encode(message.admins[i], writer.uint32(42).fork(), _depth + 1).ldelim();
if (message.kept != null && message.kept.length)
for (let i = 0; i < message.kept.length; ++i)
writer.uint32(50).bytes(message.kept[i]);
if (message.name != null && $Object.hasOwnProperty.call(message, "name") && message.name !== "")
writer.uint32(58).string(message.name);
if (message.key != null && $Object.hasOwnProperty.call(message, "key") && message.key !== "")
writer.uint32(66).string(message.key);
if (message.keys != null && message.keys.length)
for (let i = 0; i < message.keys.length; ++i)
writer.uint32(74).string(message.keys[i]);
if (message.invitation != null && $Object.hasOwnProperty.call(message, "invitation") && message.invitation !== "")
writer.uint32(82).string(message.invitation);
if (message.overrides != null && message.overrides.length)
for (let i = 0; i < message.overrides.length; ++i)
writer.uint32(90).bytes(message.overrides[i]);
if (message.endsAt != null && $Object.hasOwnProperty.call(message, "endsAt") && (typeof message.endsAt === "object" ? message.endsAt.low || message.endsAt.high : message.endsAt !== 0))
writer.uint32(96).uint64(message.endsAt);
if (message.label != null && $Object.hasOwnProperty.call(message, "label") && message.label !== "")
writer.uint32(106).string(message.label);
if (message.role != null && $Object.hasOwnProperty.call(message, "role") && message.role !== "")
writer.uint32(114).string(message.role);
if (message.appointment != null && $Object.hasOwnProperty.call(message, "appointment"))
writer.uint32(122).string(message.appointment);
if (message.sequence != null && $Object.hasOwnProperty.call(message, "sequence"))
writer.uint32(128).uint32(message.sequence);
if (message.discarded != null && message.discarded.length)
for (let i = 0; i < message.discarded.length; ++i)
writer.uint32(138).bytes(message.discarded[i]);
if (message.rule != null && $Object.hasOwnProperty.call(message, "rule"))
writer.uint32(146).string(message.rule);
if (message.value != null && $Object.hasOwnProperty.call(message, "value"))
writer.uint32(154).string(message.value);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

MemberRecord.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.MemberRecord();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.kind = value;
else
delete message.kind;
continue;
}
case 2: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.by = value;
else
delete message.by;
continue;
}
case 3: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.madeAt = value;
else
delete message.madeAt;
continue;
}
case 4: {
if (wireType !== 0)
break;
if (value = reader.uint32())
message.version = value;
else
delete message.version;
continue;
}
case 5: {
if (wireType !== 2)
break;
if (!(message.admins && message.admins.length))
message.admins = [];
message.admins.push($root.swarm.NetworkAdmin.decode(reader, reader.size(), $undefined, _depth + 1));
continue;
}
case 6: {
if (wireType !== 2)
break;
if (!(message.kept && message.kept.length))
message.kept = [];
message.kept.push(reader.bytes());
continue;
}
case 7: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.name = value;
else
delete message.name;
continue;
}
case 8: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.key = value;
else
delete message.key;
continue;
}
case 9: {
if (wireType !== 2)
break;
if (!(message.keys && message.keys.length))
message.keys = [];
message.keys.push(reader.stringVerify());
continue;
}
case 10: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.invitation = value;
else
delete message.invitation;
continue;
}
case 11: {
if (wireType !== 2)
break;
if (!(message.overrides && message.overrides.length))
message.overrides = [];
message.overrides.push(reader.bytes());
continue;
}
case 12: {
if (wireType !== 0)
break;
if (typeof (value = reader.uint64()) === "object" ? value.low || value.high : value !== 0)
message.endsAt = value;
else
delete message.endsAt;
continue;
}
case 13: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.label = value;
else
delete message.label;
continue;
}
case 14: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.role = value;
else
delete message.role;
continue;
}
case 15: {
if (wireType !== 2)
break;
message.appointment = reader.stringVerify();
message._appointment = "appointment";
continue;
}
case 16: {
if (wireType !== 0)
break;
message.sequence = reader.uint32();
message._sequence = "sequence";
continue;
}
case 17: {
if (wireType !== 2)
break;
if (!(message.discarded && message.discarded.length))
message.discarded = [];
message.discarded.push(reader.bytes());
continue;
}
case 18: {
if (wireType !== 2)
break;
message.rule = reader.stringVerify();
message._rule = "rule";
continue;
}
case 19: {
if (wireType !== 2)
break;
message.value = reader.stringVerify();
message._value = "value";
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

MemberRecord.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.arrays || options.defaults) {
object.admins = [];
object.kept = [];
object.keys = [];
object.overrides = [];
object.discarded = [];
}
if (options.defaults) {
object.kind = "";
object.by = "";
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.madeAt = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.madeAt = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
object.version = 0;
object.name = "";
object.key = "";
object.invitation = "";
if ($util.Long) {
let long = new $util.Long(0, 0, true);
object.endsAt = options.longs === $String ? long.toString() : options.longs === $Number ? long.toNumber() : typeof $BigInt !== "undefined" && options.longs === $BigInt ? long.toBigInt() : long;
} else
object.endsAt = options.longs === $String ? "0" : typeof $BigInt !== "undefined" && options.longs === $BigInt ? $BigInt("0") : 0;
object.label = "";
object.role = "";
}
if (message.kind != null && $Object.hasOwnProperty.call(message, "kind"))
object.kind = message.kind;
if (message.by != null && $Object.hasOwnProperty.call(message, "by"))
object.by = message.by;
if (message.madeAt != null && $Object.hasOwnProperty.call(message, "madeAt"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.madeAt = typeof message.madeAt === "number" ? $BigInt(message.madeAt) : $util.Long.fromBits(message.madeAt.low >>> 0, message.madeAt.high >>> 0, true).toBigInt();
else if (typeof message.madeAt === "number")
object.madeAt = options.longs === $String ? $String(message.madeAt) : message.madeAt;
else
object.madeAt = options.longs === $String ? $util.Long.prototype.toString.call(message.madeAt) : options.longs === $Number ? new $util.LongBits(message.madeAt.low >>> 0, message.madeAt.high >>> 0).toNumber(true) : message.madeAt;
if (message.version != null && $Object.hasOwnProperty.call(message, "version"))
object.version = message.version;
if (message.admins && message.admins.length) {
object.admins = $Array(message.admins.length);
for (let j = 0; j < message.admins.length; ++j)
object.admins[j] = $root.swarm.NetworkAdmin.toObject(message.admins[j], options, _depth + 1);
}
if (message.kept && message.kept.length) {
object.kept = $Array(message.kept.length);
for (let j = 0; j < message.kept.length; ++j)
object.kept[j] = options.bytes === $String ? $util.base64.encode(message.kept[j], 0, message.kept[j].length) : options.bytes === $Array ? $Array.prototype.slice.call(message.kept[j]) : message.kept[j];
}
if (message.name != null && $Object.hasOwnProperty.call(message, "name"))
object.name = message.name;
if (message.key != null && $Object.hasOwnProperty.call(message, "key"))
object.key = message.key;
if (message.keys && message.keys.length) {
object.keys = $Array(message.keys.length);
for (let j = 0; j < message.keys.length; ++j)
object.keys[j] = message.keys[j];
}
if (message.invitation != null && $Object.hasOwnProperty.call(message, "invitation"))
object.invitation = message.invitation;
if (message.overrides && message.overrides.length) {
object.overrides = $Array(message.overrides.length);
for (let j = 0; j < message.overrides.length; ++j)
object.overrides[j] = options.bytes === $String ? $util.base64.encode(message.overrides[j], 0, message.overrides[j].length) : options.bytes === $Array ? $Array.prototype.slice.call(message.overrides[j]) : message.overrides[j];
}
if (message.endsAt != null && $Object.hasOwnProperty.call(message, "endsAt"))
if (typeof $BigInt !== "undefined" && options.longs === $BigInt)
object.endsAt = typeof message.endsAt === "number" ? $BigInt(message.endsAt) : $util.Long.fromBits(message.endsAt.low >>> 0, message.endsAt.high >>> 0, true).toBigInt();
else if (typeof message.endsAt === "number")
object.endsAt = options.longs === $String ? $String(message.endsAt) : message.endsAt;
else
object.endsAt = options.longs === $String ? $util.Long.prototype.toString.call(message.endsAt) : options.longs === $Number ? new $util.LongBits(message.endsAt.low >>> 0, message.endsAt.high >>> 0).toNumber(true) : message.endsAt;
if (message.label != null && $Object.hasOwnProperty.call(message, "label"))
object.label = message.label;
if (message.role != null && $Object.hasOwnProperty.call(message, "role"))
object.role = message.role;
if (message.appointment != null && $Object.hasOwnProperty.call(message, "appointment"))
object.appointment = message.appointment;
if (message.sequence != null && $Object.hasOwnProperty.call(message, "sequence"))
object.sequence = message.sequence;
if (message.discarded && message.discarded.length) {
object.discarded = $Array(message.discarded.length);
for (let j = 0; j < message.discarded.length; ++j)
object.discarded[j] = options.bytes === $String ? $util.base64.encode(message.discarded[j], 0, message.discarded[j].length) : options.bytes === $Array ? $Array.prototype.slice.call(message.discarded[j]) : message.discarded[j];
}
if (message.rule != null && $Object.hasOwnProperty.call(message, "rule"))
object.rule = message.rule;
if (message.value != null && $Object.hasOwnProperty.call(message, "value"))
object.value = message.value;
return object;
};

MemberRecord.prototype.toJSON = function() {
return MemberRecord.toObject(this, $protobuf.util.toJSONOptions);
};

return MemberRecord;
})();

swarm.SignedMemberRecord = (function() {

const SignedMemberRecord = function (properties) {
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

SignedMemberRecord.prototype.record = $util.newBuffer([]);
SignedMemberRecord.prototype.signature = $util.newBuffer([]);

SignedMemberRecord.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.record != null && $Object.hasOwnProperty.call(message, "record") && message.record.length)
writer.uint32(10).bytes(message.record);
if (message.signature != null && $Object.hasOwnProperty.call(message, "signature") && message.signature.length)
writer.uint32(18).bytes(message.signature);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

SignedMemberRecord.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.SignedMemberRecord();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.bytes()).length)
message.record = value;
else
delete message.record;
continue;
}
case 2: {
if (wireType !== 2)
break;
if ((value = reader.bytes()).length)
message.signature = value;
else
delete message.signature;
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

SignedMemberRecord.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.defaults) {
if (options.bytes === $String)
object.record = "";
else {
object.record = [];
if (options.bytes !== $Array)
object.record = $util.newBuffer(object.record);
}
if (options.bytes === $String)
object.signature = "";
else {
object.signature = [];
if (options.bytes !== $Array)
object.signature = $util.newBuffer(object.signature);
}
}
if (message.record != null && $Object.hasOwnProperty.call(message, "record"))
object.record = options.bytes === $String ? $util.base64.encode(message.record, 0, message.record.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.record) : message.record;
if (message.signature != null && $Object.hasOwnProperty.call(message, "signature"))
object.signature = options.bytes === $String ? $util.base64.encode(message.signature, 0, message.signature.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.signature) : message.signature;
return object;
};

SignedMemberRecord.prototype.toJSON = function() {
return SignedMemberRecord.toObject(this, $protobuf.util.toJSONOptions);
};

return SignedMemberRecord;
})();

swarm.MemberHello = (function() {

const MemberHello = function (properties) {
this.records = [];
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

MemberHello.prototype.records = $util.emptyArray;
MemberHello.prototype.ticket = $util.newBuffer([]);
MemberHello.prototype.invitation = "";
MemberHello.prototype.pass = $util.newBuffer([]);
MemberHello.prototype.refusal = "";

MemberHello.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.records != null && message.records.length)
for (let i = 0; i < message.records.length; ++i)
writer.uint32(10).bytes(message.records[i]);
if (message.ticket != null && $Object.hasOwnProperty.call(message, "ticket") && message.ticket.length)
writer.uint32(18).bytes(message.ticket);
if (message.invitation != null && $Object.hasOwnProperty.call(message, "invitation") && message.invitation !== "")
writer.uint32(26).string(message.invitation);
if (message.pass != null && $Object.hasOwnProperty.call(message, "pass") && message.pass.length)
writer.uint32(34).bytes(message.pass);
if (message.refusal != null && $Object.hasOwnProperty.call(message, "refusal") && message.refusal !== "")
writer.uint32(42).string(message.refusal);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

MemberHello.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.MemberHello();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if (!(message.records && message.records.length))
message.records = [];
message.records.push(reader.bytes());
continue;
}
case 2: {
if (wireType !== 2)
break;
if ((value = reader.bytes()).length)
message.ticket = value;
else
delete message.ticket;
continue;
}
case 3: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.invitation = value;
else
delete message.invitation;
continue;
}
case 4: {
if (wireType !== 2)
break;
if ((value = reader.bytes()).length)
message.pass = value;
else
delete message.pass;
continue;
}
case 5: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.refusal = value;
else
delete message.refusal;
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

MemberHello.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.arrays || options.defaults)
object.records = [];
if (options.defaults) {
if (options.bytes === $String)
object.ticket = "";
else {
object.ticket = [];
if (options.bytes !== $Array)
object.ticket = $util.newBuffer(object.ticket);
}
object.invitation = "";
if (options.bytes === $String)
object.pass = "";
else {
object.pass = [];
if (options.bytes !== $Array)
object.pass = $util.newBuffer(object.pass);
}
object.refusal = "";
}
if (message.records && message.records.length) {
object.records = $Array(message.records.length);
for (let j = 0; j < message.records.length; ++j)
object.records[j] = options.bytes === $String ? $util.base64.encode(message.records[j], 0, message.records[j].length) : options.bytes === $Array ? $Array.prototype.slice.call(message.records[j]) : message.records[j];
}
if (message.ticket != null && $Object.hasOwnProperty.call(message, "ticket"))
object.ticket = options.bytes === $String ? $util.base64.encode(message.ticket, 0, message.ticket.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.ticket) : message.ticket;
if (message.invitation != null && $Object.hasOwnProperty.call(message, "invitation"))
object.invitation = message.invitation;
if (message.pass != null && $Object.hasOwnProperty.call(message, "pass"))
object.pass = options.bytes === $String ? $util.base64.encode(message.pass, 0, message.pass.length) : options.bytes === $Array ? $Array.prototype.slice.call(message.pass) : message.pass;
if (message.refusal != null && $Object.hasOwnProperty.call(message, "refusal"))
object.refusal = message.refusal;
return object;
};

MemberHello.prototype.toJSON = function() {
return MemberHello.toObject(this, $protobuf.util.toJSONOptions);
};

return MemberHello;
})();

swarm.MemberSync = (function() {

const MemberSync = function (properties) {
this.records = [];
this.have = [];
this.want = [];
if (properties)
for (let keys = $Object.keys(properties), i = 0; i < keys.length; ++i)
if (properties[keys[i]] != null && keys[i] !== "__proto__")
this[keys[i]] = properties[keys[i]];
};

MemberSync.prototype.network = "";
MemberSync.prototype.whole = false;
MemberSync.prototype.digest = "";
MemberSync.prototype.records = $util.emptyArray;
MemberSync.prototype.have = $util.emptyArray;
MemberSync.prototype.want = $util.emptyArray;

MemberSync.encode = function (message, writer, _depth) {
if (!writer)
writer = $Writer.create();
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
if (message.network != null && $Object.hasOwnProperty.call(message, "network") && message.network !== "")
writer.uint32(10).string(message.network);
if (message.whole != null && $Object.hasOwnProperty.call(message, "whole") && message.whole !== false)
writer.uint32(16).bool(message.whole);
if (message.digest != null && $Object.hasOwnProperty.call(message, "digest") && message.digest !== "")
writer.uint32(26).string(message.digest);
if (message.records != null && message.records.length)
for (let i = 0; i < message.records.length; ++i)
writer.uint32(34).bytes(message.records[i]);
if (message.have != null && message.have.length)
for (let i = 0; i < message.have.length; ++i)
writer.uint32(42).bytes(message.have[i]);
if (message.want != null && message.want.length)
for (let i = 0; i < message.want.length; ++i)
writer.uint32(50).bytes(message.want[i]);
if (message.$unknowns != null && $Object.hasOwnProperty.call(message, "$unknowns"))
for (let i = 0; i < message.$unknowns.length; ++i)
writer.raw(message.$unknowns[i]);
return writer;
};

MemberSync.decode = function (reader, length, _end, _depth, _target) {
if (!(reader instanceof $Reader))
reader = $Reader.create(reader);
if (_depth === $undefined)
_depth = 0;
if (_depth > $Reader.recursionLimit)
throw $Error("max depth exceeded");
let end, message, value;
if (length === $undefined)
end = reader.len;
else {
end = reader.pos + length;
if (end > reader.len)
throw $RangeError("index out of range");
length = reader.len;
reader.len = end;
}
message = _target || new $root.swarm.MemberSync();
while (reader.pos < end) {
let start = reader.pos;
let tag = reader.tag();
if (tag === _end) {
_end = $undefined;
break;
}
let wireType = tag & 7;
switch (tag >>>= 3) {
case 1: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.network = value;
else
delete message.network;
continue;
}
case 2: {
if (wireType !== 0)
break;
if (value = reader.bool())
message.whole = value;
else
delete message.whole;
continue;
}
case 3: {
if (wireType !== 2)
break;
if ((value = reader.stringVerify()).length)
message.digest = value;
else
delete message.digest;
continue;
}
case 4: {
if (wireType !== 2)
break;
if (!(message.records && message.records.length))
message.records = [];
message.records.push(reader.bytes());
continue;
}
case 5: {
if (wireType !== 2)
break;
if (!(message.have && message.have.length))
message.have = [];
message.have.push(reader.bytes());
continue;
}
case 6: {
if (wireType !== 2)
break;
if (!(message.want && message.want.length))
message.want = [];
message.want.push(reader.bytes());
continue;
}
}
reader.skipType(wireType, _depth, tag);
if (!reader.discardUnknown) {
$util.makeProp(message, "$unknowns", false);
(message.$unknowns || (message.$unknowns = [])).push(reader.raw(start, reader.pos));
}
}
if (length !== $undefined) {
if (reader.pos !== end)
throw $RangeError("index out of range");
reader.len = length;
}
if (_end !== $undefined)
throw $Error("missing end group");
return message;
};

MemberSync.toObject = function (message, options, _depth) {
if (!options)
options = {};
if (_depth === $undefined)
_depth = 0;
if (_depth > $util.recursionLimit)
throw $Error("max depth exceeded");
let object = {};
if (options.arrays || options.defaults) {
object.records = [];
object.have = [];
object.want = [];
}
if (options.defaults) {
object.network = "";
object.whole = false;
object.digest = "";
}
if (message.network != null && $Object.hasOwnProperty.call(message, "network"))
object.network = message.network;
if (message.whole != null && $Object.hasOwnProperty.call(message, "whole"))
object.whole = message.whole;
if (message.digest != null && $Object.hasOwnProperty.call(message, "digest"))
object.digest = message.digest;
if (message.records && message.records.length) {
object.records = $Array(message.records.length);
for (let j = 0; j < message.records.length; ++j)
object.records[j] = options.bytes === $String ? $util.base64.encode(message.records[j], 0, message.records[j].length) : options.bytes === $Array ? $Array.prototype.slice.call(message.records[j]) : message.records[j];
}
if (message.have && message.have.length) {
object.have = $Array(message.have.length);
for (let j = 0; j < message.have.length; ++j)
object.have[j] = options.bytes === $String ? $util.base64.encode(message.have[j], 0, message.have[j].length) : options.bytes === $Array ? $Array.prototype.slice.call(message.have[j]) : message.have[j];
}
if (message.want && message.want.length) {
object.want = $Array(message.want.length);
for (let j = 0; j < message.want.length; ++j)
object.want[j] = options.bytes === $String ? $util.base64.encode(message.want[j], 0, message.want[j].length) : options.bytes === $Array ? $Array.prototype.slice.call(message.want[j]) : message.want[j];
}
return object;
};

MemberSync.prototype.toJSON = function() {
return MemberSync.toObject(this, $protobuf.util.toJSONOptions);
};

return MemberSync;
})();

return swarm;
})();

export {
$root as default
};
