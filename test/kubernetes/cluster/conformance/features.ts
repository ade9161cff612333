// The single-request cases of the Ingress conformance suite (kubernetes-sigs/ingress-controller-conformance), as data:
// the Ingress of each feature, and the request and expectation of each scenario. These are 28 of 30; the other two are
// in the test itself.

export interface Scenario {
  readonly name: string;
  readonly method: string;
  readonly url: string;
  readonly status: number;
  /** The Service whose Pod responds; absent when none does. */
  readonly service?: string;
}

export interface Rule {
  readonly host: string;
  readonly paths: readonly (readonly [type: 'Exact' | 'Prefix', path: string, service: string])[];
}

export interface Feature {
  readonly name: string;
  readonly rules: readonly Rule[];
  readonly defaultBackend?: string;
  /** Host of the Secret `conformance-tls`. */
  readonly tls?: string;
  readonly scenarios: readonly Scenario[];
}

const asked = (method: string, url: string): Scenario => ({
  name: `${method} ${url} reaches the default backend`,
  method,
  url,
  status: 200,
  service: 'echo-service',
});

const served = (url: string, service: string): Scenario => ({
  name: `${url} is answered by ${service}`,
  method: 'GET',
  url,
  status: 200,
  service,
});

const unknown = (url: string): Scenario => ({ name: `${url} is 404`, method: 'GET', url, status: 404 });

export const features: readonly Feature[] = [
  // Comes first, because its Ingress responds for every host as long as it is served.
  {
    name: 'default_backend',
    rules: [],
    defaultBackend: 'echo-service',
    scenarios: [
      asked('GET', 'http://my-host'),
      asked('GET', 'http://my-host/sub-path'),
      asked('POST', 'http://some-host'),
      asked('PUT', 'http://some-host/resource'),
      asked('DELETE', 'http://some-host/resource'),
      asked('PATCH', 'http://my-host/resource'),
    ],
  },
  {
    name: 'host_rules',
    tls: 'foo.bar.com',
    rules: [
      { host: '*.foo.com', paths: [['Prefix', '/', 'wildcard-foo-com']] },
      { host: 'foo.bar.com', paths: [['Prefix', '/', 'foo-bar-com']] },
    ],
    scenarios: [
      { ...served('https://foo.bar.com', 'foo-bar-com'), name: 'TLS to foo.bar.com shows its certificate' },
      served('http://foo.bar.com', 'foo-bar-com'),
      unknown('http://subdomain.bar.com'),
      served('http://bar.foo.com', 'wildcard-foo-com'),
      unknown('http://baz.bar.foo.com'),
      unknown('http://foo.com'),
    ],
  },
  {
    name: 'path_rules',
    rules: [
      { host: 'exact-path-rules', paths: [['Exact', '/foo', 'foo-exact']] },
      {
        host: 'prefix-path-rules',
        paths: [
          ['Prefix', '/foo', 'foo-prefix'],
          ['Prefix', '/aaa/bbb', 'aaa-slash-bbb-prefix'],
          ['Prefix', '/aaa', 'aaa-prefix'],
        ],
      },
      {
        host: 'mixed-path-rules',
        paths: [
          ['Prefix', '/foo', 'foo-prefix'],
          ['Exact', '/foo', 'foo-exact'],
        ],
      },
      {
        host: 'trailing-slash-path-rules',
        paths: [
          ['Prefix', '/aaa/bbb/', 'aaa-slash-bbb-slash-prefix'],
          ['Exact', '/foo/', 'foo-slash-exact'],
        ],
      },
    ],
    scenarios: [
      served('http://exact-path-rules/foo', 'foo-exact'),
      unknown('http://exact-path-rules/foo/'),
      unknown('http://exact-path-rules/FOO'),
      unknown('http://exact-path-rules/bar'),
      served('http://prefix-path-rules/foo', 'foo-prefix'),
      served('http://prefix-path-rules/foo/', 'foo-prefix'),
      unknown('http://prefix-path-rules/FOO'),
      served('http://prefix-path-rules/aaa/bbb', 'aaa-slash-bbb-prefix'),
      served('http://prefix-path-rules/aaa/bbb/ccc', 'aaa-slash-bbb-prefix'),
      served('http://prefix-path-rules/aaa/ccc', 'aaa-prefix'),
      unknown('http://prefix-path-rules/aaaccc'),
      { ...served('http://prefix-path-rules/foo/', 'foo-prefix'), name: 'a slash at the end is ignored (twin)' },
      served('http://mixed-path-rules/foo', 'foo-exact'),
      served('http://trailing-slash-path-rules/aaa/bbb', 'aaa-slash-bbb-slash-prefix'),
      served('http://trailing-slash-path-rules/aaa/bbb/', 'aaa-slash-bbb-slash-prefix'),
      unknown('http://trailing-slash-path-rules/foo'),
    ],
  },
];
