// Reads a profile of valgrind's callgrind, and finds the names of compiled JavaScript functions in V8's perf map.

/**
 * Matches the functions of V8's compilers and garbage collector. Their work depends on elapsed time, which valgrind
 * distorts, so their instructions are not counted.
 */
const clockDriven =
  /compiler::|maglev::|baseline::|interpreter::|Zone|Assembler|Deopt|Translat|Mark|Sweep|Scaveng|Evacuat|[Hh]eap::|Visit|Iterate|SizeFromMap|Reloc|IsOptimizationRequested/;

/** These flags make callgrind write the format that `instructionsByFunction` reads. */
export const profileFlags = ['--compress-strings=no', '--compress-pos=no'];

/** The instructions that each function ran itself, without V8's compilers and garbage collector. */
export function instructionsByFunction(profile: string, perfMap: string): Map<string, number> {
  const compiled = readPerfMap(perfMap);
  const counts = new Map<string, number>();
  let name: string | null = null;
  let isCall = false;
  for (const line of profile.split('\n')) {
    if (line.startsWith('fn=')) name = functionName(line.slice('fn='.length).replace(/'\d+$/, ''), compiled);
    // The line after `calls=` is skipped, because it has the instructions of the function that was called.
    if (name !== null && !isCall && /^\d/.test(line))
      counts.set(name, (counts.get(name) ?? 0) + Number(line.split(' ')[1] ?? 0));
    isCall = line.startsWith('calls=');
  }
  return counts;
}

interface CompiledCode {
  readonly start: number;
  readonly end: number;
  readonly name: string;
}

function readPerfMap(text: string): CompiledCode[] {
  return [...text.matchAll(/^(\w+) (\w+) (.*)$/gm)].map(([, address = '', size = '', name = '']) => {
    const start = Number.parseInt(address, 16);
    return { start, end: start + Number.parseInt(size, 16), name: name.replace(/file:\/\/\S*\//, '') };
  });
}

/** Callgrind knows compiled JavaScript only by its address. V8 reuses addresses, so the last entry of the map counts. */
function functionName(symbol: string, compiled: readonly CompiledCode[]): string | null {
  if (!symbol.startsWith('0x')) return clockDriven.test(symbol) ? null : symbol;
  const address = Number(symbol);
  return compiled.findLast(({ start, end }) => start <= address && address < end)?.name ?? symbol;
}
