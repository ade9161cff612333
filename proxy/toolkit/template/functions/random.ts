// Sprig functions with random results.

import { randomInt, randomUUID } from 'node:crypto';
import { Fault } from '../errors.ts';
import { host, spend, spendText } from '../limits.ts';
import { func, type Func, type Functions } from './define.ts';
import { Replay } from '../replay.ts';

const digits = '0123456789';
const letters = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz';
const printable = Array.from({ length: 95 }, (_, i) => String.fromCharCode(32 + i)).join('');

export const randomFunctions: Functions = {
  randAlphaNum: randomText(letters + digits),
  randAlpha: randomText(letters),
  randNumeric: randomText(digits),
  randAscii: randomText(printable),
  uuidv4: func([], () => Replay.once('uuid', randomUUID)),
  shuffle: func(['string'], (text) => {
    spend(text.length);
    const characters = Array.from(text);
    for (let i = characters.length - 1; i > 0; i--) {
      const other = Math.floor(host().random() * (i + 1));
      [characters[i], characters[other]] = [characters[other] as string, characters[i] as string];
    }
    return characters.join('');
  }),
};

/** Cryptographically secure, like sprig's. */
function randomText(characters: string): Func {
  return func(['int'], (count) => {
    if (count < 0) throw new Fault('a random string needs a length of at least 0');
    spendText(count);
    spend(count);
    const pick = (): number => randomInt(characters.length);
    let text = '';
    for (let i = 0; i < count; i++) text += characters[Replay.once(characters, pick)];
    return text;
  });
}
