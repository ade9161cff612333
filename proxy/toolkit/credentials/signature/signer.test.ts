import { describe, expect, it } from 'vitest';
import { testRequest } from '#test/support/harness/pipeline-deps.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { signatureOf, signingKey } from './signature.ts';
import { awsLiteral, plainLiteral } from './signer-schema.ts';
import { Signer } from './signer.ts';

const empty = Buffer.alloc(0);
const emptyHash = 'e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855';

describe('a signature', () => {
  // From the test suite of Signature Version 4.
  it.each([
    ['/', '5fa00fa31553b73ebf1942676e86291e8372ff2a2260956d9b8aae1d763fbf31'],
    ['/?Param2=value2&Param1=value1', 'b97d918cfa904a5beff61c982a1b6f458b799221646efd99d3219ec94cdf2500'],
  ])('matches that of AWS for GET %s', (target, expected) => {
    const scope = '20150830/us-east-1/service/aws4_request';
    const headers = HeaderList.of(['X-Amz-Date', '20150830T123600Z']);
    const request = testRequest(target, { authority: 'example.amazonaws.com', headers });
    const signed = {
      algorithm: 'AWS4-HMAC-SHA256',
      time: '20150830T123600Z',
      scope,
      headers: ['host', 'x-amz-date'],
      bodyHash: emptyHash,
      plainPath: false,
    };
    const key = signingKey('AWS4wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY', scope);
    expect(signatureOf(request, signed, key)).toBe(expected);
  });
});

describe('a signer', () => {
  // GET Object example of the S3 API reference.
  it('signs a request to S3 as AWS does', () => {
    const signer = new Signer({
      accessKeyId: 'AKIAIOSFODNN7EXAMPLE',
      accessKeySecret: 'wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY',
      literal: awsLiteral,
      scopes: ['us-east-1', 's3'],
      excludeBody: false,
      ignoredHeaders: [],
      plainPath: true,
    });
    const headers = HeaderList.of(['Range', 'bytes=0-9'], ['User-Agent', 'curl'], ['Via', '1.1 a']);
    const request = testRequest('/test.txt', { authority: 'examplebucket.s3.amazonaws.com', headers });
    signer.sign(request, empty, new Date('2013-05-24T00:00:00.123Z'));
    expect(headers.get('x-amz-date')).toBe('20130524T000000Z');
    expect(headers.get('x-amz-content-sha256')).toBe(emptyHash);
    expect(headers.get('authorization')).toBe(
      'AWS4-HMAC-SHA256 Credential=AKIAIOSFODNN7EXAMPLE/20130524/us-east-1/s3/aws4_request, ' +
        'SignedHeaders=host;range;x-amz-content-sha256;x-amz-date, ' +
        'Signature=f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41',
    );
  });

  function authorizationOf(target: string, fields: [string, string][], options: object = {}): string {
    const signer = new Signer({
      accessKeyId: 'id',
      accessKeySecret: 'secret',
      literal: plainLiteral,
      scopes: [],
      excludeBody: false,
      ignoredHeaders: [],
      plainPath: false,
      ...options,
    });
    const headers = HeaderList.of(...fields);
    signer.sign(testRequest(target, { headers }), empty, new Date('2026-01-02T03:04:05Z'));
    return headers.get('authorization') ?? '';
  }

  it('uses its own default names and strings', () => {
    expect(authorizationOf('/', [])).toMatch(
      /^HMAC-SHA256 Credential=id\/20260102\/request, SignedHeaders=host;x-content-sha256;x-date, Signature=[\da-f]{64}$/,
    );
  });

  it('gives the same signature for equivalent spellings', () => {
    const one = authorizationOf('/?a=b%20c&d', [['X-A', 'a  b']]);
    expect(authorizationOf('/?d=&a=b+c', [['x-a', ' a b ']])).toBe(one);
    expect(authorizationOf('/?d=&a=b', [['x-a', 'a b']])).not.toBe(one);
  });

  it("replaces the client's date and body hash, and leaves out ignored headers", () => {
    const fields: [string, string][] = [
      ['X-Date', '1'],
      ['x-content-sha256', '2'],
      ['X-B', '3'],
    ];
    const ignoredHeaders = ['x-b'];
    expect(authorizationOf('/', fields, { ignoredHeaders })).toBe(authorizationOf('/', []));
  });
});
