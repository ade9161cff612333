// The expectations that rows use. Each returns an empty string if it holds, else what was observed.

import { type Message, valuesOf } from './messages.ts';
import type { Expectation } from './row.ts';

const show = (value: unknown): string => JSON.stringify(value) ?? 'nothing';

export function all(...expectations: readonly Expectation[]): Expectation {
  return async (seen) => {
    for (const expectation of expectations) {
      const wrong = await expectation(seen);
      if (wrong !== '') return wrong;
    }
    return '';
  };
}

/** For rows where the checklist allows more than one behaviour. */
export function either(...expectations: readonly Expectation[]): Expectation {
  return async (seen) => {
    const wrongs: string[] = [];
    for (const expectation of expectations) {
      const wrong = await expectation(seen);
      if (wrong === '') return '';
      wrongs.push(wrong);
    }
    return wrongs.join(', and ');
  };
}

// ── the client's side ──

/** The statuses of all final responses, in order, with no other bytes between them. */
export function answered(...statuses: readonly number[]): Expectation {
  return ({ client }) => {
    const got = client.answers.map(({ start }) => Number(start[1]));
    if (client.problem !== '') return `the client got ${client.problem} after ${show(got)}`;
    return show(got) === show(statuses) ? '' : `the client got ${show(got)}, not ${show(statuses)}`;
  };
}

export function statusIn(...statuses: readonly number[]): Expectation {
  return ({ client }) => {
    const got = Number(client.answers[0]?.start[1] ?? 0);
    return statuses.includes(got) ? '' : `the client got ${got} ${client.problem}, none of ${show(statuses)}`;
  };
}

export const closed: Expectation = ({ client }) => (client.ended ? '' : 'the connection stayed open');

/** One small response with one of these statuses, then the connection closes. */
export function refused(...statuses: readonly number[]): Expectation {
  return all(statusIn(...statuses), closed, ({ client }) => {
    if (client.answers.length !== 1) return `${client.answers.length} answers`;
    return (client.answers[0]?.body.length ?? 0) < 1024 ? '' : 'a long body of the error';
  });
}

/** The request was refused, and no byte of it reached the origin. */
export function rejected(...statuses: readonly number[]): Expectation {
  return all(refused(...statuses), untouched);
}

/** The values of a field in response `index`. An empty list means that the field must be absent. */
export function answerField(name: string, values: readonly string[], index = 0): Expectation {
  return ({ client }) => fieldIs(client.answers[index], name, values, `answer ${index}`);
}

export function answerBody(body: string, index = 0): Expectation {
  return ({ client }) => {
    const answer = client.answers[index];
    if (answer === undefined) return `there is no answer ${index}`;
    return answer.body === body && answer.whole ? '' : `the body is ${show(answer.body)}, not ${show(body)}`;
  };
}

export function answerFramed(framing: Message['framing'], index = 0): Expectation {
  return ({ client }) => {
    const got = client.answers[index]?.framing;
    return got === framing ? '' : `answer ${index} is framed by ${got}, not ${framing}`;
  };
}

/** The body was aborted in a way that cannot be mistaken for a complete one. */
export const brokenOff: Expectation = ({ client }) => {
  const answer = client.answers[0];
  if (answer === undefined) return client.error === '' && !client.ended ? 'nothing happened' : '';
  if (answer.start[1] === '502' || answer.start[1] === '503') return '';
  if (!answer.whole && (client.ended || client.error !== '')) return '';
  return `the answer ended ${answer.whole ? 'as if it were whole' : 'not at all'}`;
};

export function clientLacks(text: string): Expectation {
  return ({ client }) => (client.text.includes(text) ? `the client got ${show(text)}` : '');
}

export function interims(...statuses: readonly number[]): Expectation {
  return ({ client }) => {
    const got = client.interim.map(({ start }) => Number(start[1]));
    return show(got) === show(statuses) ? '' : `interim answers ${show(got)}, not ${show(statuses)}`;
  };
}

// ── the origin's side ──

export const untouched: Expectation = ({ origin }) => {
  const text = origin.connections.map((connection) => connection.text).join('');
  return text === '' ? '' : `the origin got ${show(text.slice(0, 200))}`;
};

/** Exactly this many requests, and no other bytes. */
export function originGot(count: number): Expectation {
  return ({ origin }) => {
    if (origin.problem !== '') return `the origin got no messages: ${origin.problem}`;
    const whole = origin.requests.filter((request) => request.whole).length;
    return whole === count && origin.requests.length === count ? '' : `the origin got ${whole} requests, not ${count}`;
  };
}

export function originField(name: string, values: readonly string[], index = 0): Expectation {
  return ({ origin }) => fieldIs(origin.requests[index], name, values, `request ${index}`);
}

/** Method and target, byte for byte. */
export function originLine(method: string, target: string, index = 0): Expectation {
  return ({ origin }) => {
    const start = origin.requests[index]?.start;
    const wanted = [method, target, 'HTTP/1.1'];
    return show(start) === show(wanted) ? '' : `the origin got ${show(start)}, not ${show(wanted)}`;
  };
}

export function originBody(body: string, index = 0): Expectation {
  return ({ origin }) => {
    const request = origin.requests[index];
    if (request === undefined) return `the origin got no request ${index}`;
    if (!request.whole) return 'the body is not whole';
    return request.body === body ? '' : `the origin got the body ${show(request.body)}, not ${show(body)}`;
  };
}

export function originLacks(...texts: readonly string[]): Expectation {
  return ({ origin }) => {
    const text = origin.connections.map((connection) => connection.text).join('\n');
    const found = texts.find((each) => text.toLowerCase().includes(each.toLowerCase()));
    return found === undefined ? '' : `the origin got ${show(found)}`;
  };
}

/** A 200 response and exactly one request at the origin. Most rows start with this. */
export const served: Expectation = all(answered(200), originGot(1));

function fieldIs(message: Message | undefined, name: string, values: readonly string[], what: string): string {
  if (message === undefined) return `there is no ${what}`;
  const got = valuesOf(message.fields, name);
  return show(got) === show(values) ? '' : `${what} has ${name} ${show(got)}, not ${show(values)}`;
}

/** The origin got no complete request, and any connection with a partial one was closed. */
export const unfinished: Expectation = ({ origin }) => {
  const whole = origin.requests.filter((request) => request.whole);
  if (whole.length > 0) return `the origin got ${whole.length} whole requests`;
  return origin.connections.every(({ ended, closed: gone }) => ended || gone) ? '' : 'the upstream connection stayed';
};
