# A receiver of CloudEvents. It gets each event as an object, whatever its encoding, and replies with another event. Try:
#   curl -i -H 'Content-Type: application/cloudevents+json' -d '{"specversion": "1.0", "id": "1", "source": "/shop", "type": "shop.order.created", "data": {"order": 7}}' http://orders.localhost:8080/
#     ce-type: shop.invoice.requested
#     body {"order":7}
#   curl -i -H 'ce-specversion: 1.0' -H 'ce-id: 2' -H 'ce-source: /shop' -H 'ce-type: shop.user.created' -d 'ada' http://orders.localhost:8080/
#     202
#   curl -i -d 'not an event' http://orders.localhost:8080/
#     415
apiVersion: easegress.megaease.com/v1alpha1
kind: FunctionSpec
metadata:
  name: orders
spec:
  runtime: inline
  invoke: cloudevent
  route:
    hosts: [orders.localhost]
    methods: [POST]
  triggers:
    # Other events are acknowledged without a call.
    - cloudEvents:
        filters:
          - type: shop.order.*
  source:
    inline: |
      export default async (event) => {
        console.log(`${event.type} from ${event.source}`);
        return { type: 'shop.invoice.requested', data: { order: event.data.order } };
      };
