// Reads single fields of a protobuf message, for callers that need too few of them to justify a library.
// Each function throws if the message is malformed.

export const wireType = { varint: 0, fixed64: 1, bytes: 2, fixed32: 5 } as const;

/** The value of a length-delimited field. It is empty if the field is absent. */
export function lastField(message: Buffer, number: number): Buffer {
  return bytesFields(message, number).at(-1) ?? Buffer.alloc(0);
}

export function bytesFields(message: Buffer, number: number): Buffer[] {
  return valuesOf(message, number).filter((value) => typeof value !== 'number');
}

/** Read as unsigned, and exact up to 2^53. It is 0 if the field is absent. */
export function numberField(message: Buffer, number: number): number {
  return valuesOf(message, number).findLast((value) => typeof value === 'number') ?? 0;
}

function valuesOf(message: Buffer, number: number): (Buffer | number)[] {
  const values: (Buffer | number)[] = [];
  let at = 0;
  const varint = (): number => {
    for (let value = 0, factor = 1; factor < 2 ** 70; factor *= 128) {
      const byte = message[at++];
      if (byte === undefined) break;
      value += (byte & 0x7f) * factor;
      if (byte < 0x80) return value;
    }
    throw new Error('the message has an invalid number');
  };
  while (at < message.length) {
    const tag = varint();
    const type = tag % 8;
    const isWanted = Math.floor(tag / 8) === number;
    if (type === wireType.varint) {
      const value = varint();
      if (isWanted) values.push(value);
    } else if (type === wireType.fixed64) at += 8;
    else if (type === wireType.fixed32) at += 4;
    else if (type === wireType.bytes) {
      const length = varint();
      if (isWanted) values.push(message.subarray(at, at + length));
      at += length;
    } else throw new Error(`the message has the unknown wire type ${type}`);
  }
  if (at > message.length) throw new Error('the message ends inside a field');
  return values;
}
