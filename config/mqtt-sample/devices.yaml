# Devices send readings to Kafka, and a service sends them commands over HTTP. Kafka is expected on port 9092. Start with
#   easegress run -f config/mqtt-sample --api-addr 127.0.0.1:2381 --state-dir ~/.local/state/easegress/mqtt-sample
# This ends when the message is in the Kafka topic `readings`, with the headers `device` and `sensor`:
#   mosquitto_pub -u test -P test -i car-1 -q 1 -t devices/car-1/speed -m 88
# A device waits for a command, and a service sends it:
#   mosquitto_sub -u test -P test -q 1 -t commands/car-1 -C 1
#   curl -H 'Content-Type: application/json' -d '{"topic": "commands/car-1", "qos": 1, "payload": "stop"}' http://127.0.0.1:2381/apis/v2/mqttproxy/devices/topics/publish
# A device that subscribes with `-c -i car-1` also gets the commands that it missed, even after a restart of the gateway.
apiVersion: easegress.megaease.com/v1alpha1
kind: MQTTProxy
metadata:
  name: devices
spec:
  port: 1883
  store:
    sqlite: {}
  rules:
    - when:
        packetType: Connect
      pipeline: devices-connect
    - when:
        packetType: Publish
      pipeline: devices-publish
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: devices-connect
spec:
  filters:
    - name: auth
      kind: MQTTClientAuth
      salt: salt
      auth:
        # The password is `test`: printf %s testsalt | sha256sum
        - username: test
          saltedSha256Pass: 4edf07edc95b2fdcbcaf2378fd12d8ac212c2aa6e326c59c3e629be3039d6432
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: devices-publish
spec:
  filters:
    - name: bans
      kind: ConnectControl
      bannedTopicRe: ^commands/
    - name: mapper
      kind: TopicMapper
      matchIndex: 0
      route:
        - name: devices
          matchExpr: ^devices$
      policies:
        - name: devices
          topicIndex: 2
          route:
            - topic: alarms
              exprs: [^alarm$]
            - topic: readings
              exprs: ['.*']
          headers:
            '1': device
            '2': sensor
      setKV:
        topic: kafka-topic
        headers: kafka-headers
    - name: kafka
      kind: KafkaMQTT
      backend:
        - 127.0.0.1:9092
      mqtt:
        topicKey: kafka-topic
        headerKey: kafka-headers
