// Stand-ins for the services that the recipes in config/samples/cookbook call: small JSON APIs, a feed converter, chat
// services, a translator, a language model, an authorisation server and an OpenID provider. All share one port, each
// under its own path. `npm start` and tests use them.

import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import type { EchoUpstream } from './echo-upstream.ts';
import { standInProvider } from './stand-in-provider.ts';

interface Reply {
  readonly status?: number;
  readonly type?: string;
  readonly body: string | Buffer;
  readonly gzip?: boolean;
  readonly location?: string;
}

type Service = (request: { readonly url: URL; readonly body: string; readonly headers: Headers }) => Reply;

const json = (value: unknown, status = 200): Reply => ({
  status,
  type: 'application/json',
  body: JSON.stringify(value),
});

function services(): readonly (readonly [string, Service])[] {
  /** The last message sent to either chat service. It is served at `/last-message`. */
  let lastMessage = '';
  const order = (version: string): Service => {
    return () => json({ order_id: '7001', order_status: 1, order_version: version });
  };
  const notice = (version: string): Service => {
    return () => json({ notify_status: 1, notify_version: version });
  };
  return [
    ...standInProvider().map(
      ([path, service]) =>
        [
          path,
          (request: Parameters<Service>[0]): Reply => {
            const { body, ...rest } = service(request);
            return { ...json(body), ...rest };
          },
        ] as const,
    ),
    ['/users/', () => json({ name: 'Ada', city: 'London' })],
    ['/orders/', () => json({ orders: 2 })],
    ['/profile/', () => json({ city: 'Paris' })],
    ['/order-v1/', order('v1')],
    ['/order-v2/', order('v2')],
    ['/notify-v1/', notice('v1')],
    ['/notify-v2/', notice('v2')],
    ['/feed2json/convert', ({ url }) => feed(url.searchParams.get('url') ?? '')],
    [
      '/chat-hook/T1/B2/secret',
      ({ body }) => {
        lastMessage = textIn(body) ?? '';
        return lastMessage === '' ? { status: 400, body: 'invalid_payload' } : { body: 'ok' };
      },
    ],
    ['/chat-hook/', () => ({ status: 404, body: 'no_service' })],
    ['/last-message', () => ({ type: 'text/plain; charset=utf-8', body: lastMessage })],
    [
      '/bot42:token/sendMessage',
      ({ body }) => {
        lastMessage = textIn(body) ?? '';
        return json({ ok: lastMessage !== '' }, lastMessage === '' ? 400 : 200);
      },
    ],
    ['/bot42:token/getFile', ({ url }) => json({ result: { file_path: `photos/${url.searchParams.get('file_id')}` } })],
    // Binary data, like that of an image.
    ['/file/bot42:token/photos/', () => ({ type: 'image/png', body: Buffer.from([0x89, 0x50, 0xff, 0x00, 0xc3]) })],
    ['/annotate', ({ body }) => annotate(body)],
    ['/TranslateText', ({ body, headers }) => translate(body, headers)],
    ['/v1/chat/completions', ({ body, headers }) => complete(body, headers)],
    [
      '/introspect',
      ({ body }) =>
        json({ active: new URLSearchParams(body).get('token') === 'good-token', sub: 'ada', scope: 'read' }),
    ],
  ];
}

export async function startStandInServices(port = 0): Promise<EchoUpstream> {
  const all = services();
  const answer = async (request: IncomingMessage): Promise<Reply> => {
    const url = new URL(request.url ?? '/', 'http://127.0.0.1');
    const service = all.find(
      ([path]) => url.pathname === path || (path.endsWith('/') && url.pathname.startsWith(path)),
    );
    const body = await text(request);
    const headers = new Headers(request.headers as Record<string, string>);
    return service?.[1]({ url, body, headers }) ?? { status: 404, body: `no service at ${url.pathname}` };
  };
  const server = createServer((request, response) => {
    answer(request).then(
      ({ status = 200, type = 'text/plain', body, gzip = false, location }) => {
        response.writeHead(status, {
          'content-type': type,
          ...(gzip && { 'content-encoding': 'gzip' }),
          ...(location !== undefined && { location }),
        });
        response.end(gzip ? gzipSync(body) : body);
      },
      () => response.destroy(),
    );
  });
  server.listen(port, '127.0.0.1');
  await once(server, 'listening');
  return {
    port: (server.address() as AddressInfo).port,
    async [Symbol.asyncDispose]() {
      server.closeAllConnections();
      server.close();
      await once(server, 'close');
    },
  };
}

/** Always compressed, like the responses of the public converters. */
function feed(url: string): Reply {
  const items = [
    { title: 'Tea & "biscuits"', url: `${url}/1` },
    { title: 'Rain', url: `${url}/2` },
  ];
  return { ...json({ title: 'Notes', items }), gzip: true };
}

function textIn(body: string): string | null {
  try {
    const { text: found } = JSON.parse(body) as { text?: unknown };
    return typeof found === 'string' ? found : null;
  } catch {
    return null;
  }
}

/** The text that it recognises in an image is the image's bytes in hex. */
function annotate(body: string): Reply {
  const { requests } = JSON.parse(body) as { requests: readonly { readonly image: { readonly content: string } }[] };
  const bytes = Buffer.from(requests[0]?.image.content ?? '', 'base64');
  return json({ responses: [{ fullTextAnnotation: { text: `picture\n${bytes.toString('hex')}` } }] });
}

/** Translates only one word. Refuses unsigned requests. */
function translate(body: string, headers: Headers): Reply {
  if (headers.get('authorization')?.startsWith('AWS4-HMAC-SHA256 Credential=AKID/') !== true)
    return json({ message: 'The request signature is missing' }, 403);
  const { Text, TargetLanguageCode } = JSON.parse(body) as { Text: string; TargetLanguageCode: string };
  const known: Readonly<Record<string, string>> = { fr: 'bonjour', de: 'hallo' };
  const translated = Text === 'hello' ? known[TargetLanguageCode] : `${TargetLanguageCode}(${Text})`;
  return json({ SourceLanguageCode: 'en', TargetLanguageCode, TranslatedText: translated });
}

function complete(body: string, headers: Headers): Reply {
  if (headers.get('authorization') !== 'Bearer api-key') return json({ error: { message: 'wrong key' } }, 401);
  const { messages } = JSON.parse(body) as { messages: readonly { readonly content: string }[] };
  return json({ choices: [{ message: { role: 'assistant', content: `You said "${messages[0]?.content}".` } }] });
}
