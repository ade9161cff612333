import { describe, expect, it } from 'vitest';
import type { ProxyErrorCode } from './error.ts';
import { encodeMessage, grpcAnswer, grpcTrailers, isGrpc, readTimeout, writeTimeout } from './grpc.ts';
import { HeaderList } from './headers.ts';

describe('a gRPC call', () => {
  it.each([
    ['application/grpc', true],
    ['application/grpc+proto', true],
    ['application/grpc;charset=utf-8', true],
    ['application/grpc-web', true],
    ['application/json', false],
    ['text/application/grpc', false],
  ])('is recognized by its content type: %s', (type, expected) => {
    expect(isGrpc(HeaderList.of(['a', 'b'], ['Content-Type', type]))).toBe(expected);
  });

  it('is not recognized without a content type', () => {
    expect(isGrpc(new HeaderList())).toBe(false);
  });
});

describe("the gateway's own response", () => {
  it.each<[ProxyErrorCode, number, string]>([
    ['BadRequest', 400, '3'],
    ['IpDenied', 403, '7'],
    ['NoRoute', 404, '12'],
    ['MethodNotAllowed', 405, '12'],
    ['RateLimited', 429, '14'],
    ['NoEndpoint', 503, '14'],
    ['ConnectFailed', 503, '14'],
    ['TlsFailed', 502, '14'],
    ['UpstreamProtocol', 502, '14'],
    ['Overloaded', 503, '14'],
    ['DeadlineExceeded', 504, '4'],
    ['UpstreamTimeout', 504, '4'],
    ['UpstreamCancelled', 503, '1'],
    ['PayloadTooLarge', 413, '8'],
    ['Internal', 500, '13'],
    ['FilterFailed', 401, '13'],
    ['RouteUnavailable', 401, '16'],
  ])('%s with %i has grpc-status %s', (code, status, expected) => {
    const { headers } = grpcAnswer(code, status, null);
    expect(headers.get('grpc-status')).toBe(expected);
  });

  it('is a 200 with the status in its headers, and keeps other fields', () => {
    const had = HeaderList.of(['Retry-After', '1'], ['Content-Length', '0'], ['Content-Type', 'text/html']);
    const { status, headers } = grpcAnswer('Overloaded', 503, had);
    expect(status).toBe(200);
    expect(headers.names.map((name, i) => `${name}: ${headers.values[i]}`)).toEqual([
      'Retry-After: 1',
      'Content-Type: application/grpc',
      'grpc-status: 14',
      'grpc-message: gateway: 503 Service Unavailable',
    ]);
    expect(had.get('content-type')).toBe('text/html');
  });

  it('has the same status and message in trailers', () => {
    const { names, values } = grpcTrailers('DeadlineExceeded');
    expect([names, values]).toEqual([
      ['grpc-status', 'grpc-message'],
      ['4', 'gateway: deadline exceeded'],
    ]);
  });

  it.each([
    ['plain ~ text', 'plain ~ text'],
    ['100%', '100%25'],
    ['a\r\nb\t\u007f', 'a%0D%0Ab%09%7F'],
    ['ü☃😀', '%C3%BC%E2%98%83%F0%9F%98%80'],
  ])('encodes %j as %j', (text, expected) => {
    expect(encodeMessage(text)).toBe(expected);
  });
});

describe('grpc-timeout', () => {
  it.each([
    ['1S', 1000],
    ['2H', 7_200_000],
    ['3M', 180_000],
    ['99999999m', 99_999_999],
    ['250u', 0.25],
    ['500000n', 0.5],
    ['0S', 0],
    ['100000000m', -1],
    ['1', -1],
    ['S', -1],
    ['', -1],
    ['1s', -1],
    ['-1S', -1],
    ['1.5S', -1],
    [' 1S', -1],
    [undefined, -1],
  ])('%j is %d ms', (value, expected) => {
    expect(readTimeout(value)).toBe(expected);
  });

  it.each([
    [1000, '1000000u'],
    [0.4567, '456u'],
    [0, '1u'],
    [-5, '1u'],
    [99_999.9994, '99999999u'],
    [100_000.9, '100000m'],
    [7_200_000_000, '7200000S'],
    [1e15, '99999999S'],
  ])('%d ms remaining are written as %s, never rounded up', (ms, expected) => {
    expect(writeTimeout(ms)).toBe(expected);
    if (ms > 0) expect(readTimeout(expected)).toBeLessThanOrEqual(ms);
  });
});
