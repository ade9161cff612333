// 32-bit FNV-1, like New32 in Go's hash/fnv, which Easegress uses to split traffic. The last byte is only XORed in, so
// values that differ in the last character get adjacent hashes. This is kept so that splits match those of Easegress.

/** Treats each character as one byte, which is how header values and addresses are stored. */
export function fnv1(text: string): number {
  let hash = 2166136261;
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash, 16777619) ^ (text.charCodeAt(i) & 255);
  return hash >>> 0;
}
