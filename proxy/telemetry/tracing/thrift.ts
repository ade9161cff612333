// Writes the part of Thrift that Jaeger needs, in the binary and the compact protocol
// (https://github.com/apache/thrift/tree/master/doc/specs).

/** A number is an i32, a bigint an i64. Lists hold structs. */
type Value = string | number | bigint | boolean | Struct | Struct[];

/** Values by field ID. IDs of neighbouring fields differ by less than 16. */
export interface Struct {
  readonly [id: number]: Value;
}

export function binaryStruct(struct: Struct): Buffer {
  const fields = Object.entries(struct).flatMap(([id, value]: [string, Value]) => {
    const [type, bytes] = binaryValue(value);
    return [Buffer.of(type, 0, Number(id)), bytes];
  });
  return Buffer.concat([...fields, Buffer.of(0)]);
}

function binaryValue(value: Value): [type: number, bytes: Buffer] {
  if (typeof value === 'boolean') return [2, Buffer.of(value ? 1 : 0)];
  if (typeof value === 'number') return [8, int32(value)];
  if (typeof value === 'string') return [11, Buffer.concat([int32(Buffer.byteLength(value)), Buffer.from(value)])];
  if (Array.isArray(value))
    return [15, Buffer.concat([Buffer.of(12), int32(value.length), ...value.map(binaryStruct)])];
  if (typeof value === 'object') return [12, binaryStruct(value)];
  const bytes = Buffer.allocUnsafe(8);
  bytes.writeBigInt64BE(value);
  return [10, bytes];
}

function int32(value: number): Buffer {
  const bytes = Buffer.allocUnsafe(4);
  bytes.writeInt32BE(value);
  return bytes;
}

/** A call that expects no response. */
export function compactCall(method: string, args: Struct): Buffer {
  // Protocol, version 1 with type `oneway`, sequence number.
  return Buffer.concat([Buffer.of(0x82, 0x81, 0), compactValue(method)[1], compactStruct(args)]);
}

function compactStruct(struct: Struct): Buffer {
  let former = 0;
  const fields = Object.entries(struct).flatMap(([id, value]: [string, Value]) => {
    const [type, bytes] = compactValue(value);
    const head = Buffer.of(((Number(id) - former) << 4) | type);
    former = Number(id);
    return [head, bytes];
  });
  return Buffer.concat([...fields, Buffer.of(0)]);
}

function compactValue(value: Value): [type: number, bytes: Buffer] {
  if (typeof value === 'boolean') return [value ? 1 : 2, Buffer.of()];
  if (typeof value === 'number') return [5, zigzag(BigInt(value))];
  if (typeof value === 'bigint') return [6, zigzag(value)];
  if (typeof value === 'string')
    return [8, Buffer.concat([varint(BigInt(Buffer.byteLength(value))), Buffer.from(value)])];
  if (!Array.isArray(value)) return [12, compactStruct(value)];
  const { length } = value;
  const head = length < 15 ? [Buffer.of((length << 4) | 12)] : [Buffer.of(0xfc), varint(BigInt(length))];
  return [9, Buffer.concat([...head, ...value.map(compactStruct)])];
}

function zigzag(value: bigint): Buffer {
  return varint((value << 1n) ^ (value >> 63n));
}

function varint(value: bigint): Buffer {
  const bytes: number[] = [];
  let rest = value;
  for (; rest > 0x7fn; rest >>= 7n) bytes.push(Number(rest & 0x7fn) | 0x80);
  return Buffer.of(...bytes, Number(rest));
}
