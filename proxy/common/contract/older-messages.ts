// The only place that may decide by the wording of our own messages. Released versions sent these facts as text alone, and
// their texts can no longer change.

/** Whether a proxy before protocol 1.24 has answered that it knows no such filter with shared data. */
export function saysNoSharedData(message: string): boolean {
  return message.includes('has no shared data');
}

/** Begins the console's response to an unknown path. Commands of all versions recognise an older gateway by it. */
export const unknownApiPath = 'The API has no ';

export function saysUnknownApiPath(message: string): boolean {
  return message.startsWith(unknownApiPath);
}
