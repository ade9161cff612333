import { describe, expect, it } from 'vitest';
import { maskCredentialParameters } from './credential-parameters.ts';

describe('maskCredentialParameters', () => {
  it.each([
    ['/a?page=7&access_token=x.y-z&size=2', '/a?page=7&access_token=***&size=2'],
    ['/a?API_KEY=x&api_key=y==', '/a?API_KEY=***&api_key=***'],
    ['/a?password=x;y%26z#1', '/a?password=***'],
    ['/a?page=7;token=x', '/a?page=7;token=***'],
    ['/a?access%5Ftoken=x', '/a?access%5Ftoken=***'],
    ['/a?user%5Bpassword%5D=x&token[]=y&user[name]=ada', '/a?user%5Bpassword%5D=***&token[]=***&user[name]=ada'],
    [
      '/a?X-Amz-Credential=x&X-Amz-Date=1&X-Amz-Signature=y',
      '/a?X-Amz-Credential=***&X-Amz-Date=1&X-Amz-Signature=***',
    ],
    ['/a?sv=2024&sig=x%3D', '/a?sv=2024&sig=***'],
    ['/callback?code=x&state=s', '/callback?code=***&state=s'],
    ['/login?rd=/a?token=x&b=1', '/login?rd=/a?token=***&b=1'],
    ['/login?rd=%2Fa%3Ftoken%3Dx%26page%3D7&b=1', '/login?rd=%2Fa%3Ftoken%3D***%26page%3D7&b=1'],
    ['GET https://a.test/?key=x failed', 'GET https://a.test/?key=*** failed'],
  ])('masks %s', (text, masked) => {
    expect(maskCredentialParameters(text)).toBe(masked);
  });

  it.each([
    '/token=x&key=y',
    '/a?',
    '/a?q=token&keyword=a&author=b&design=c&passenger=2',
    '/a?code=DE',
    '/a?token=&page=7',
    '/a?%=%&%zz=1&=&&',
  ])('leaves %s alone', (text) => {
    expect(maskCredentialParameters(text)).toBe(text);
  });

  it('masks the names that it is given', () => {
    expect(maskCredentialParameters('/a?appid=x&app=y', ['appid'])).toBe('/a?appid=***&app=y');
  });
});
