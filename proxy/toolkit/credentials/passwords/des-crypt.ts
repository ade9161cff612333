// The traditional crypt(3) of Unix, as `htpasswd -d` writes it: DES (FIPS 46-3), applied 25 times to a block of zeros.
// The salt changes the cipher itself, so the DES of OpenSSL cannot be used. Tables count bits from 1, like the standard.

import { letters } from './crypt-text.ts';

type Bits = readonly number[];

const keyChoice = [
  57, 49, 41, 33, 25, 17, 9, 1, 58, 50, 42, 34, 26, 18, 10, 2, 59, 51, 43, 35, 27, 19, 11, 3, 60, 52, 44, 36, 63, 55,
  47, 39, 31, 23, 15, 7, 62, 54, 46, 38, 30, 22, 14, 6, 61, 53, 45, 37, 29, 21, 13, 5, 28, 20, 12, 4,
];
const roundKeyChoice = [
  14, 17, 11, 24, 1, 5, 3, 28, 15, 6, 21, 10, 23, 19, 12, 4, 26, 8, 16, 7, 27, 20, 13, 2, 41, 52, 31, 37, 47, 55, 30,
  40, 51, 45, 33, 48, 44, 49, 39, 56, 34, 53, 46, 42, 50, 36, 29, 32,
];
/** Total rotation of the key halves in each round. */
const rotations = [1, 2, 4, 6, 8, 10, 12, 14, 15, 17, 19, 21, 23, 25, 27, 28];
const roundPermutation = [
  16, 7, 20, 21, 29, 12, 28, 17, 1, 15, 23, 26, 5, 18, 31, 10, 2, 8, 24, 14, 32, 27, 3, 9, 19, 13, 30, 6, 22, 11, 4, 25,
];
const finalPermutation = [0, 1, 2, 3, 4, 5, 6, 7].flatMap((row) =>
  [40, 8, 48, 16, 56, 24, 64, 32].map((bit) => bit - row),
);
/** Each S-box has four rows of 16 hexadecimal digits. */
const boxes = [
  'e4d12fb83a6c59070f74e2d1a6cb953841e8d62bfc973a50fc8249175b3ea06d',
  'f18e6b34972dc05a3d47f28ec01a69b50e7ba4d158c6932fd8a13f42b67c05e9',
  'a09e63f51dc7b428d709346a285ecbf1d6498f30b12c5ae71ad069874fe3b52c',
  '7de3069a1285bc4fd8b56f03472c1ae9a690cb7df13e52843f06a1d8945bc72e',
  '2c417ab6853fd0e9eb2c47d150fa3986421bad78f9c5630eb8c71e2d6f09a453',
  'c1af92680d34e75baf427c9561de0b389ef528c3704a1db6432c95fabe17608d',
  '4b2ef08d3c975a61d0b7491ae35c2f8614bdc37eaf6805926bd814a7950fe23c',
  'd2846fb1a93e50c71fd8a374c56b0e927b419ce206adf35821e74a8dfc90356b',
];

/** Returns the 11 characters that follow the salt. Only the low seven bits of the first eight bytes count. */
export function desCrypt(password: Buffer, salt: string): string {
  const keys = roundKeys(password);
  const expansion = saltedExpansion(salt);
  let left = bitsOf(0, 32);
  let right = left;
  // The initial permutation has no effect on zeros, and cancels the final one between passes.
  for (let pass = 0; pass < 25; pass++) {
    for (const key of keys) [left, right] = [right, xor(left, substitute(xor(pick(right, expansion), key)))];
    [left, right] = [right, left];
  }
  const block = [...pick([...left, ...right], finalPermutation), 0, 0];
  return Array.from({ length: 11 }, (_, i) => letters.charAt(sixBits(block, i))).join('');
}

function roundKeys(password: Buffer): Bits[] {
  const key = pick(Array.from({ length: 8 }, (_, i) => bitsOf((password[i] ?? 0) << 1, 8)).flat(), keyChoice);
  const halves = [key.slice(0, 28), key.slice(28)];
  return rotations.map((by) =>
    pick(
      halves.flatMap((half) => half.slice(by).concat(half.slice(0, by))),
      roundKeyChoice,
    ),
  );
}

/** Bit `i` of the salt swaps the entries `i` and `i + 24` of the expansion table. */
function saltedExpansion(salt: string): number[] {
  const swaps = letters.indexOf(salt.charAt(0)) | (letters.indexOf(salt.charAt(1)) << 6);
  return Array.from({ length: 48 }, (_, i) => {
    const entry = ((swaps >> (i % 24)) & 1) === 1 ? (i + 24) % 48 : i;
    return ((4 * Math.floor(entry / 6) + (entry % 6) + 31) % 32) + 1;
  });
}

function substitute(bits: Bits): Bits {
  const output: number[] = [];
  for (const [i, box] of boxes.entries()) {
    const input = sixBits(bits, i);
    // The outer bits select the row, the inner bits the column.
    const digit = box.charAt((input & 32) | ((input & 1) << 4) | ((input >> 1) & 15));
    output.push(...bitsOf(Number.parseInt(digit, 16), 4));
  }
  return pick(output, roundPermutation);
}

function pick(bits: Bits, table: readonly number[]): Bits {
  return table.map((position) => bits[position - 1] ?? 0);
}

function xor(a: Bits, b: Bits): Bits {
  return a.map((bit, i) => bit ^ (b[i] ?? 0));
}

function bitsOf(value: number, length: number): Bits {
  const bits: number[] = [];
  for (let shift = length - 1; shift >= 0; shift--) bits.push((value >> shift) & 1);
  return bits;
}

function sixBits(bits: Bits, group: number): number {
  return bits.slice(6 * group, 6 * group + 6).reduce((value, bit) => 2 * value + bit, 0);
}
