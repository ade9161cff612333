// Snippets with requests, and the outcomes that nginx 1.22 with the module headers-more gives for them.

export interface SnippetCase {
  readonly server?: string;
  readonly location?: string;
  /** The path of the Ingress. Default: `/`. */
  readonly path?: string;
  /**
   * Maps `[METHOD ]target[|header]` to the outcome: which backend got which target, or else the status with the
   * location or body. Headers `T-…` follow, with `>` if the backend got them and with `<` if the client did.
   */
  readonly requests: Readonly<Record<string, string>>;
}

const inside = '|X-Forwarded-For: 10.0.0.2';

export const snippetCases: Readonly<Record<string, SnippetCase>> = {
  headers: {
    server:
      'add_header T-S s; more_set_headers "T-M: m" "T-Gone: 1"; proxy_set_header T-S s; if ($arg_s) { return 204; }',
    location: `add_header T-A a; add_header T-B $arg_b always; more_clear_headers T-Go*; more_set_headers -s 403 'T-C c';
      proxy_set_header T-P "$request_method $late"; set $late \${arg_b}x; more_clear_input_headers T-In;
      if ($arg_no) { return 403; }`,
    requests: {
      '/?b=1|T-In: 1': 'app /?b=1 >p=GET 1x <a=a <b=1 <m=m',
      '/?no=1&b=2': '403 <b=2 <c=c <m=m',
      '/?s=1': '204 <gone=1 <m=m <s=s',
    },
  },
  'last-if': {
    location: `add_header T-A outer; if ($arg_a) { add_header T-B inner; more_set_headers "T-M: 1"; }
      if ( $arg_b = "x y" ) { return 410; } if ($arg_b != '') { set $x 1; }`,
    requests: {
      '/': 'app / <a=outer',
      '/?a=1': 'app /?a=1 <b=inner <m=1',
      '/?a=1&b=1': 'app /?a=1&b=1 <a=outer',
      '/?a=0': 'app /?a=0 <a=outer',
    },
  },
  rewrites: {
    location: `if ($uri ~* ^/admin) { return 403; }
      rewrite ^/last/(.*) /$1 last; rewrite ^/break/(.*) /$1?n=1 break; rewrite ^/on/(.*) /break/$1?;
      rewrite ^/loop /loop last; rewrite ^/moved(.*) /new$1 permanent; rewrite ^/far https://example.com/?;
      if ($arg_v ~ (.+)) { rewrite ^/none /none$1 break; return 200 "v $arg_v"; }`,
    requests: {
      '/ADMIN': '403',
      '/last/admin': '403',
      '/last/last/a%20b': 'app /a%20b',
      '/break/admin?q': 'app /admin?n=1&q',
      '/on/admin?q': 'app /admin?n=1',
      '/loop': '500',
      '/moved/a?q': '301 http://rewrites/new/a?q',
      '/far?q': '302 https://example.com/',
      '/none?v=1': 'app /none?v=1',
      '/?v=2': '200 v 2',
    },
  },
  locations: {
    path: '/app',
    server: `location / { return 200 root; } location = /a.php { return 200 exact; } location ^~ /fixed { return 200 fixed; }
      location ~* \\.PHP$ { deny all; } location /app/inner { allow 10.0.0.0/8; deny all; } location /ap { return 200 short; }
      location /app/hidden { internal; return 200 hidden; } rewrite ^/app/door /app/hidden last;
      location /n { location ~ /n/(\\d+) { return 200 $1; } return 200 n; }`,
    requests: {
      '/': '200 root',
      '/a.php': '200 exact',
      '/fixed/a.php': '200 fixed',
      '/app/a.php': '403',
      '/app': 'app /app',
      '/app/a': 'app /app/a',
      '/apple': '200 short',
      '/app//inner': '403',
      '/app/x/../%69nner': '403',
      [`/app/inner${inside}`]: '404',
      '/app/hidden': '404',
      '/app/door': '200 hidden',
      '/n/12': '200 12',
      '/n/x': '200 n',
    },
  },
  nesting: {
    server: 'location ~ png$ { return 200 outer; } location /n { location ~ secret { deny all; } }',
    location: 'location ~ private { deny all; }',
    requests: { '/n/secret.png': '403', '/n/a.png': '200 outer', '/private.png': '403', '/a': 'app /a' },
  },
  variables: {
    location: 'return 200 "$request $http_upgrade $http_connection $cookie_a";',
    requests: { '/?q|Upgrade: websocket|Connection: upgrade|Cookie: a=1': '200 GET /?q HTTP/1.1 websocket upgrade 1' },
  },
  access: {
    server: 'deny 10.0.0.1; allow 10.0.0.0/8; deny all;',
    location: 'limit_except GET { deny all; } if ($uri = /open) { return 200 open; } location /nested { deny all; }',
    requests: {
      '/': '403',
      '/open': '200 open',
      [`/${inside}`]: 'app /',
      '/|X-Forwarded-For: 10.0.0.1': '403',
      [`DELETE /${inside}`]: '403',
      [`/nested${inside}`]: '403',
    },
  },
  'look-ahead': {
    location: 'if ($uri ~ ^/(?!(api|ws)/)(?<rest>.+)$) { return 308 https://www.$host/$rest/$2; }',
    requests: { '/api/a': 'app /api/a', '/a': '308 https://www.look-ahead/a/a' },
  },
  'proxy-pass': {
    server: `proxy_set_header T-S $proxy_host; location /a/ { proxy_pass http://other/b/; add_header T-L 1; }
      location ~ ^/r/ { rewrite ^/r(.*) $1 break; proxy_pass http://other; proxy_set_header T-R 1; }
      location ~ ^/v/(.*) { set $to other; proxy_pass http://$to/w/$1; }
      location /small { client_max_body_size 1; proxy_pass http://other; }`,
    location: 'if ($cookie_beta) { proxy_pass http://other; }',
    requests: {
      '/a/c?q': 'other /b/c?q >s=other <l=1',
      '/r/x': 'other /x >r=1',
      '/v/x?q': 'other /w/x >s=other',
      '/': 'app /',
      '/x|Cookie: beta=1': 'other /x',
      'PUT /small|Content-Length: 2': '413',
    },
  },
  'error-pages': {
    server: 'location @gone { add_header T-E 1 always; return 302 /help; }',
    location:
      'error_page 403 https://example.com/no; error_page 410 = @gone; if ($arg_a) { return 410; } allow 10.0.0.2; deny all;',
    requests: {
      '/': '302 https://example.com/no',
      '/?a=1': '302 http://error-pages/help <e=1',
      [`/${inside}`]: 'app /',
    },
  },
  'real-ip': {
    server: 'set_real_ip_from 127.0.0.0/8; real_ip_header Client-IP;',
    location: 'allow 10.0.0.0/8; deny all; proxy_set_header T-Ip $remote_addr;',
    requests: {
      '/|Client-IP: 10.1.1.1': 'app / >ip=10.1.1.1',
      '/|Client-IP: 10.1.1.1, 192.0.2.1': '403',
      '/|Client-IP: x': '403',
    },
  },
  bodies: {
    location: `sub_filter /OLD /new; sub_filter_types *; sub_filter_once off; expires 1h;
      add_header T-C $sent_http_cache_control; server_tokens off; proxy_buffering off;`,
    requests: { '/old/old': 'app /new/new <c=max-age=3600' },
  },
};
