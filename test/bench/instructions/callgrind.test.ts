import { expect, it } from 'vitest';
import { instructionsByFunction } from './callgrind.ts';

it('counts what each function ran itself, under the name of its latest code, without the garbage collector', () => {
  const profile = `fn=0x0000000000001010\n0 30\ncfn=memcpy\ncalls=2 0\n0 500\n0 5
fn=0x0000000000001010'2\n0 7
fn=memcpy\n12 500
fn=v8::internal::Scavenger::Process()\n0 9000`;
  const perfMap = '1000 100 JS:^former\n1000 80 JS:*run file:///dist/chunk.js:3:5\n';
  expect(Object.fromEntries(instructionsByFunction(profile, perfMap))).toEqual({
    'JS:*run chunk.js:3:5': 42,
    memcpy: 500,
  });
});
