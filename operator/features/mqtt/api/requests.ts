// Reads the bodies and queries of the HTTP interface for MQTT. The fields of Easegress keep their names and meaning.

import { z } from 'zod';
import { type Call } from '#operator/admin/api/route.ts';
import { mqttApiLimits as limits, type MqttAction } from '#proxy/common/contract/reports/mqtt-questions.ts';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import { isTopicName, MAX_TOPIC_LEVELS } from '#proxy/common/primitives/mqtt-topics.ts';
import { nearest } from '#proxy/common/primitives/text/nearest.ts';
import { abridged } from '#proxy/common/primitives/text/wording.ts';
import { Refusal } from '#proxy/common/process/http-server.ts';

const maxStringBytes = 65_535;

// Clients may close the connection when they get a control character or a noncharacter (MQTT 5.0, 1.5.4).
const text = z
  .string('text')
  .refine((value) => !/[\p{Cc}\p{Cs}\p{Noncharacter_Code_Point}]/u.test(value), 'text without control characters')
  .refine((value) => Buffer.byteLength(value) <= maxStringBytes, `at most ${maxStringBytes} bytes`);
const topic = text.refine(
  isTopicName,
  `a topic such as "devices/7/command", without the wildcards + and #, of at most ${MAX_TOPIC_LEVELS} levels`,
);
const flag = z.boolean('true or false').default(false);
const seconds = 'a whole number of seconds from 1 to 4294967295';

const publishBody = z.strictObject(
  {
    topic,
    qos: z.literal([0, 1, 2], '0, 1 or 2').default(0),
    payload: z.string('text; send a JSON document as a string').default(''),
    base64: flag,
    retain: flag,
    /** The members of an Easegress cluster set it when they pass a message on. */
    distributed: flag,
    messageExpiryInterval: z.int(seconds).min(1, seconds).max(0xff_ff_ff_ff, seconds).optional(),
    contentType: text.optional(),
    responseTopic: topic.optional(),
    correlationData: z.string('text').optional(),
    userProperties: z
      .record(text, z.union([text, z.array(text)], 'text, or a list of texts'), 'names with texts')
      .optional(),
  },
  'an object such as {"topic": "devices/7/command", "qos": 1, "payload": "on"}',
);

// Other fields are allowed, so that a list of sessions can be sent back as it is.
const endBody = z.object(
  {
    sessions: z
      .array(z.object({ sessionID: z.string('a client id') }, 'an object with sessionID'), 'a list of sessions')
      .max(limits.sessions, `at most ${limits.sessions} sessions in one request`),
  },
  'an object such as {"sessions": [{"sessionID": "sensor-7"}]}',
);

export function publishAction(body: string): MqttAction {
  const read = parse(publishBody, body);
  const { qos, retain, contentType, responseTopic, messageExpiryInterval: expirySeconds } = read;
  const bytesOf = (field: string, value: string, limit: number): string => {
    if (read.base64 && !isBase64(value)) {
      throw new Refusal(400, `${field}: found ${shown(value)}; expected base64, because "base64" is true`);
    }
    const bytes = Buffer.from(value, read.base64 ? 'base64' : 'utf8');
    if (bytes.length > limit) throw new Refusal(413, `${field} has ${bytes.length} bytes; send at most ${limit}`);
    return bytes.toString('base64');
  };
  const correlationData =
    read.correlationData === undefined ? undefined : bytesOf('correlationData', read.correlationData, maxStringBytes);
  const userProperties =
    read.userProperties &&
    Object.entries(read.userProperties).flatMap(([name, values]) =>
      [values].flat().map((value): [string, string] => [name, value]),
    );
  const properties = { contentType, responseTopic, correlationData, userProperties };
  const size = Buffer.byteLength(JSON.stringify(properties));
  if (size > limits.propertyBytes) {
    throw new Refusal(413, `the properties have ${size} bytes; send at most ${limits.propertyBytes}`);
  }
  const payload = bytesOf('payload', read.payload, limits.payloadBytes);
  return { type: 'publish', topic: read.topic, payload, qos, retain, expirySeconds, ...properties };
}

export function listAction(query: Call['query']): MqttAction {
  const whole = (name: string, usual: number, limit: number): number => {
    const sent = query[name] || String(usual);
    if (/^[1-9]\d*$/.test(sent) && Number(sent) <= limit) return Number(sent);
    throw new Refusal(400, `${name}: found ${shown(sent)}; expected a whole number from 1 to ${limit}`);
  };
  const limit = whole('page_size', limits.sessions, limits.sessions);
  const offset = (whole('page', 1, 1_000_000) - 1) * limit;
  return { type: 'list', offset, limit, client: query['client'] ?? '', topic: query['q'] ?? '' };
}

export function clientIdsIn(body: string): string[] {
  const clientIds = [...new Set(parse(endBody, body).sessions.map(({ sessionID }) => sessionID))];
  const size = Buffer.byteLength(JSON.stringify(clientIds));
  if (size <= limits.payloadBytes) return clientIds;
  throw new Refusal(413, `the client ids have ${size} bytes; send at most ${limits.payloadBytes} in one request`);
}

function parse<T>(schema: z.ZodType<T>, body: string): T {
  const { data, error } = schema.safeParse(jsonIn(body), { reportInput: true });
  const [issue] = error?.issues ?? [];
  if (data !== undefined) return data;
  if (issue?.code === 'unrecognized_keys') {
    const [key = ''] = issue.keys;
    const near = nearest(key, Object.keys(publishBody.shape));
    throw new Refusal(
      400,
      `the field ${shown(key)} is unknown; ${near === null ? 'remove it' : `did you mean ${near}?`}`,
    );
  }
  const place = issue?.path.join('.').slice(0, 200) || 'the body';
  throw new Refusal(400, `${place}: found ${shown(issue?.input)}; expected ${issue?.message}`);
}

function jsonIn(body: string): unknown {
  try {
    // Clients in Go and Java write null for a field that is not set.
    return JSON.parse(body, (_key, value: unknown) => value ?? undefined);
  } catch (error) {
    throw new Refusal(400, `the body is not JSON: ${messageOf(error)}`);
  }
}

/** Both alphabets, with or without padding and line breaks. */
function isBase64(value: string): boolean {
  const digits = value.replaceAll(/\s/g, '').replace(/==?$/, '');
  return !/[^\w+/-]/.test(digits) && digits.length % 4 !== 1;
}

function shown(value: unknown): string {
  const json = value === undefined ? 'nothing' : JSON.stringify(value);
  return abridged(json, 80);
}
