// The only place that may decide by the wording of our own messages. Released versions sent these facts as text alone, and
// their texts can no longer change.

/** Begins the console's response to an unknown path. Commands of all versions recognise an older gateway by it. */
export const unknownApiPath = 'The API has no ';

export function saysUnknownApiPath(message: string): boolean {
  return message.startsWith(unknownApiPath);
}
