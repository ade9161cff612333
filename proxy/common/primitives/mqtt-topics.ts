// Topic names and topic filters (MQTT 5.0, 4.7 and 4.8.2).

/** Each level is a node of a tree, so the depth needs a bound. */
export const MAX_TOPIC_LEVELS = 128;

const SHARE = '$share/';

/** Whether a client may publish to the topic. */
export function isTopicName(topic: string): boolean {
  return topic !== '' && !/[#+\0]/.test(topic) && !isTooDeep(topic);
}

/** Whether a client may subscribe to the filter, which may be a shared one. */
export function isTopicFilter(text: string): boolean {
  const { group, filter } = splitShared(text);
  if (group !== undefined && (group === '' || /[#+]/.test(group))) return false;
  if (filter === '' || text.includes('\0') || isTooDeep(filter)) return false;
  const levels = filter.split('/');
  return levels.every((level, at) => level === '+' || (level === '#' ? at === levels.length - 1 : !/[#+]/.test(level)));
}

/** Splits `$share/GROUP/FILTER`. Any other filter has no group. */
export function splitShared(text: string): { readonly group: string | undefined; readonly filter: string } {
  if (!text.startsWith(SHARE)) return { group: undefined, filter: text };
  const end = text.indexOf('/', SHARE.length);
  if (end < 0) return { group: text.slice(SHARE.length), filter: '' };
  return { group: text.slice(SHARE.length, end), filter: text.slice(end + 1) };
}

function isTooDeep(text: string): boolean {
  return text.length >= MAX_TOPIC_LEVELS && text.split('/', MAX_TOPIC_LEVELS + 1).length > MAX_TOPIC_LEVELS;
}
