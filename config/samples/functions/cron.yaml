# A cron job: the operator calls the function every night, with `data` as the body. Its output is in the runner's log.
# Without `route`, only the operator could call it. This sample has a public one, so that you can try a run by hand:
#   curl -d '{"olderThanDays": 7}' http://cleanup.localhost:8080/
#     body removing entries older than 7 days
apiVersion: easegress.megaease.com/v1alpha1
kind: FunctionSpec
metadata:
  name: cleanup
spec:
  runtime: inline
  route:
    hosts: [cleanup.localhost]
    methods: [POST]
  triggers:
    - cron:
        schedule: '30 3 * * *'
        timezone: Europe/Berlin
        data: '{"olderThanDays": 30}'
  timeout: 5m
  source:
    inline: |
      export default async (request) => {
        const { olderThanDays } = await request.json();
        const report = `removing entries older than ${olderThanDays} days`;
        console.log(report, request.headers.get('X-Scheduled-Time') ?? 'on request');
        return new Response(`${report}\n`);
      };
