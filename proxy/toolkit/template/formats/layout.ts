// Go's date layouts, which show how `Mon Jan 2 15:04:05 MST 2006` would be written.

import { type Zone, fixedZone, utc } from './zones.ts';

const elements =
  /January|Jan(?![a-z])|Monday|Mon(?![a-z])|MST|2006|002|__2|_2(?!006)|0[1-6]|15|PM|pm|[-Z]07(?::00:00|0000|:00|00)?|[.,](?:0+|9+)(?!\d)|[1-5]/g;

const months = [
  'January',
  'February',
  'March',
  'April',
  'May',
  'June',
  'July',
  'August',
  'September',
  'October',
  'November',
  'December',
];
const weekdays = ['Sunday', 'Monday', 'Tuesday', 'Wednesday', 'Thursday', 'Friday', 'Saturday'];

export interface Moment {
  /** Since 1970, in UTC. */
  readonly seconds: number;
  readonly nanoseconds: number;
  readonly zone: Zone;
}

/** Date and time of day in the zone. */
export function clockOf({ seconds, zone }: Moment) {
  const offset = zone.offsetAt(seconds);
  const date = new Date((seconds + offset) * 1000);
  const year = date.getUTCFullYear();
  return {
    offset,
    year,
    month: date.getUTCMonth() + 1,
    monthName: months[date.getUTCMonth()] ?? '',
    day: date.getUTCDate(),
    yearDay: Math.floor((date.getTime() - startOf(year)) / 86_400_000) + 1,
    weekday: weekdays[date.getUTCDay()] ?? '',
    hour: date.getUTCHours(),
    minute: date.getUTCMinutes(),
    second: date.getUTCSeconds(),
  };
}

/** Date.UTC would read years below 100 as 19xx. */
function startOf(year: number): number {
  return new Date(0).setUTCFullYear(year, 0, 1);
}

function two(value: number, fill = '0'): string {
  return String(value).padStart(2, fill);
}

export function formatTime(layout: string, moment: Moment): string {
  const clock = clockOf(moment);
  return layout.replace(elements, (element) => {
    const written = writeDate(element, clock) ?? writeClock(element, clock);
    return written ?? writeRest(element, moment, clock.offset);
  });
}

type Clock = ReturnType<typeof clockOf>;

function writeDate(element: string, { year, month, monthName, day, yearDay, weekday }: Clock): string | undefined {
  switch (element) {
    case 'January':
      return monthName;
    case 'Jan':
      return monthName.slice(0, 3);
    case '1':
      return String(month);
    case '01':
      return two(month);
    case 'Monday':
      return weekday;
    case 'Mon':
      return weekday.slice(0, 3);
    case '2':
      return String(day);
    case '_2':
      return two(day, ' ');
    case '02':
      return two(day);
    case '__2':
      return String(yearDay).padStart(3);
    case '002':
      return String(yearDay).padStart(3, '0');
    case '2006':
      return String(year).padStart(4, '0');
    case '06':
      return two(year % 100);
    default:
      return undefined;
  }
}

function writeClock(element: string, { hour, minute, second }: Clock): string | undefined {
  switch (element) {
    case '15':
      return two(hour);
    case '3':
      return String(hour % 12 || 12);
    case '03':
      return two(hour % 12 || 12);
    case '4':
      return String(minute);
    case '04':
      return two(minute);
    case '5':
      return String(second);
    case '05':
      return two(second);
    case 'PM':
      return hour < 12 ? 'AM' : 'PM';
    case 'pm':
      return hour < 12 ? 'am' : 'pm';
    default:
      return undefined;
  }
}

function writeRest(element: string, { seconds, nanoseconds, zone }: Moment, offset: number): string {
  if (element === 'MST') return zone.nameAt(seconds) || shortOffset(offset);
  if (element.startsWith('Z') && offset === 0) return 'Z';
  if (/^[-Z]/.test(element)) return writeOffset(element, offset);
  const digits = String(nanoseconds)
    .padStart(9, '0')
    .slice(0, element.length - 1)
    .padEnd(element.length - 1, '0');
  if (element[1] === '0') return `${element[0]}${digits}`;
  const shown = digits.replace(/0+$/, '');
  return shown === '' ? '' : `${element[0]}${shown}`;
}

/** Shown for zones without a name. */
function shortOffset(offset: number): string {
  return writeOffset(offset % 3600 === 0 ? '-07' : '-0700', offset);
}

function writeOffset(element: string, offset: number): string {
  const size = Math.abs(offset);
  const parts = [two(Math.floor(size / 3600)), two(Math.floor(size / 60) % 60), two(size % 60)];
  const colon = element.includes(':') ? ':' : '';
  const count = element.replace(/\D/g, '').length / 2;
  return (offset < 0 ? '-' : '+') + parts.slice(0, count).join(colon);
}

/** Null if `text` does not have that layout. Elements match greedily and without backtracking. */
export function parseTime(layout: string, text: string, local: Zone): Moment | null {
  const parts = new Map<string, string>();
  let last = 0;
  let at = 0;
  const take = (element: string): boolean => {
    const form = formOf(element);
    form.lastIndex = at;
    const found = form.exec(text);
    if (found === null) return false;
    parts.set(element, found[0]);
    at += found[0].length;
    return true;
  };
  for (const { 0: element, index } of layout.matchAll(elements)) {
    at = skip(layout.slice(last, index), text, at);
    if (at === -1 || !take(element)) return null;
    last = index + element.length;
    // Like Go, accepts fractions of a second that the layout does not mention.
    if (/^0?5$/.test(element) && !/^[.,](?:0+|9+)(?!\d)/.test(layout.slice(last))) take('.9');
  }
  return skip(layout.slice(last), text, at) === text.length ? momentOf(parts, local) : null;
}

/** End of `expected` in the text, or -1. A space matches any number of spaces. */
function skip(expected: string, text: string, start: number): number {
  let at = start;
  for (let i = 0; i < expected.length; i++) {
    if (text[at] !== expected[i]) return -1;
    at++;
    if (expected[i] !== ' ') continue;
    while (expected[i + 1] === ' ') i++;
    while (text[at] === ' ') at++;
  }
  return at;
}

const forms = new Map<string, RegExp>();

function formOf(element: string): RegExp {
  let form = forms.get(element);
  if (form === undefined) {
    form = new RegExp(patternOf(element), 'iy');
    // Only fraction elements can be longer, and there are too many of them to cache.
    if (element.length < 12) forms.set(element, form);
  }
  return form;
}

function patternOf(element: string): string {
  if (element === 'January') return months.join('|');
  if (element === 'Jan') return months.map((month) => month.slice(0, 3)).join('|');
  if (element === 'Monday') return weekdays.join('|');
  if (element === 'Mon') return weekdays.map((day) => day.slice(0, 3)).join('|');
  if (element === 'MST') return '[A-Z]{3,5}|[-+]\\d\\d(?:\\d\\d)?';
  if (element === '2006') return '\\d{4}';
  if (element === '002') return '\\d{3}';
  if (element === '__2') return ' {0,2}\\d{1,3}';
  if (element === '_2') return ' ?\\d{1,2}';
  if (element === '15' || element.length === 1) return '\\d{1,2}';
  if (element.toUpperCase() === 'PM') return 'AM|PM';
  if (/^[.,]0/.test(element)) return `[.,]\\d{${element.length - 1}}`;
  if (/^[.,]9/.test(element)) return '(?:[.,]\\d+)?';
  if (!/^[-Z]/.test(element)) return '\\d\\d';
  const offset = `[-+]${element.slice(1).replace(/\d\d/g, '\\d\\d')}`;
  return element.startsWith('Z') ? `Z|${offset}` : offset;
}

function momentOf(parts: ReadonlyMap<string, string>, local: Zone): Moment | null {
  const number = (...elements: string[]): number | undefined => {
    for (const element of elements) if (parts.has(element)) return Number(parts.get(element));
    return undefined;
  };
  const monthName = (parts.get('January') ?? parts.get('Jan') ?? '').slice(0, 3).toLowerCase();
  const named = months.findIndex((month) => month.slice(0, 3).toLowerCase() === monthName) + 1;
  const short = number('06');
  const year = number('2006') ?? (short === undefined ? 0 : short + (short >= 69 ? 1900 : 2000));
  const month = named || (number('01', '1') ?? 1);
  const day = number('02', '_2', '2') ?? 1;
  const half = (parts.get('PM') ?? parts.get('pm'))?.toUpperCase();
  const short12 = number('03', '3');
  const hour =
    number('15') ??
    (short12 === undefined ? 0 : half === undefined ? short12 : (short12 % 12) + (half === 'PM' ? 12 : 0));
  const minute = number('04', '4') ?? 0;
  const second = number('05', '5') ?? 0;
  if (hour > 23 || minute > 59 || second > 59) return null;
  const date = new Date(startOf(year));
  const yearDay = number('002', '__2');
  if (yearDay === undefined) date.setUTCMonth(month - 1, day);
  else date.setUTCMonth(0, yearDay);
  if (yearDay === undefined && (date.getUTCMonth() !== month - 1 || date.getUTCDate() !== day)) return null;
  const shown = date.getTime() / 1000 + hour * 3600 + minute * 60 + second;
  const fraction = [...parts].find(([element]) => /^[.,]/.test(element))?.[1].slice(1) ?? '';
  const nanoseconds = Number(fraction.slice(0, 9).padEnd(9, '0'));
  return { ...placed(parts, shown, local), nanoseconds };
}

/** Converts local time to the moment in UTC. */
function placed(parts: ReadonlyMap<string, string>, shown: number, local: Zone): Omit<Moment, 'nanoseconds'> {
  const written = [...parts].find(([element]) => /^[-Z]07/.test(element))?.[1];
  if (written !== undefined) {
    const [, sign, digits = ''] = /^([-+])(.*)$/.exec(written.replaceAll(':', '')) ?? [];
    const [hours = 0, minutes = 0, seconds = 0] = (digits.match(/\d\d/g) ?? []).map(Number);
    const offset = (hours * 3600 + minutes * 60 + seconds) * (sign === '-' ? -1 : 1);
    const moment = shown - offset;
    if (offset === 0 && written.toUpperCase() === 'Z') return { seconds: moment, zone: utc };
    return { seconds: moment, zone: local.offsetAt(moment) === offset ? local : fixedZone('', offset) };
  }
  const name = parts.get('MST');
  if (name !== undefined && name.toUpperCase() === 'UTC') return { seconds: shown, zone: utc };
  const moment = shown - local.offsetAt(shown - local.offsetAt(shown));
  if (name === undefined || local.nameAt(moment) === name) return { seconds: moment, zone: local };
  return { seconds: shown, zone: fixedZone(name, 0) };
}
