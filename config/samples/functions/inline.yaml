# An inline function: TypeScript that answers a URL, with nothing to build. Try:
#   curl 'http://greet.localhost:8080/?name=Ada'
#     body Hello, Ada
#   curl -d '{"name": "Grace"}' http://greet.localhost:8080/
#     body Hello, Grace
#   curl -i -X DELETE http://greet.localhost:8080/
#     405
apiVersion: easegress.megaease.com/v1alpha1
kind: FunctionSpec
metadata:
  name: greet
spec:
  runtime: inline
  route:
    hosts: [greet.localhost]
    methods: [GET, POST]
  env:
    - name: GREETING
      value: Hello
  source:
    inline: |
      export default async (request: Request, context) => {
        const query = Object.fromEntries(new URL(request.url).searchParams);
        const { name = 'world' } = request.method === 'POST' ? await request.json() : query;
        return new Response(`${context.env.GREETING}, ${name}\n`);
      };
