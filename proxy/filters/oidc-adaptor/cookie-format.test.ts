import { expect, it } from 'vitest';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { takeLoginCookies } from './cookie-format.ts';

const sealed = 'A'.repeat(60);

it.each([
  {
    name: 'a session of another key, in two fields',
    fields: [`a=1; oidc-0123abcd=2.${sealed}`, 'oidc-0123abcd-1=B; b=2'],
    kept: ['a=1; b=2'],
  },
  {
    name: 'a session with another cookieName',
    fields: [`sso-0123abcd=1.${sealed}; oidc-89abcdef-marks=sso-0123abcd`],
    kept: [],
  },
  {
    name: 'the cookies of logins',
    fields: [`x-0123abcd-login-3=${sealed}; x-0123abcd-browser=id; flag`],
    kept: ['flag'],
  },
  { name: 'a part of its own session without the first', fields: ['oidc-ffffffff-2=B'], kept: [] },
])('removes $name', ({ fields, kept }) => {
  const headers = HeaderList.of(...fields.map((field) => ['Cookie', field] as const));
  takeLoginCookies(headers, 'oidc-ffffffff', []);
  expect(headers.getAll('cookie')).toEqual(kept);
});

it("leaves an application's similar cookies exactly as they were sent", () => {
  const fields = [
    `cart-0123abcd=${sealed};cart-0123abcd-1=2;  oidc=1.${sealed}`,
    `oidc-state=1.${sealed}; v-20270102=1.5`,
  ];
  const headers = HeaderList.of(...fields.map((field) => ['Cookie', field] as const));
  takeLoginCookies(headers, 'oidc-ffffffff', []);
  expect(headers.getAll('cookie')).toEqual(fields);
});
