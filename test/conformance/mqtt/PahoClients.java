// Runs Paho's clients for paho-client.ts. Each line of the input is a command, with fields separated by `|`:
//
//   ID|publish|VERSION|PORT|TOPIC|PAYLOAD|QOS|RETAIN|RESPONSE_TOPIC
//   ID|subscribe|VERSION|PORT|FILTER|QOS|SESSION|WILL_TOPIC
//   ID|leave
//   ID|cut
//
// It prints `ID|done|ERROR` after each command, with an empty error on success, and `ID|message|...` for each message.

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.logging.LogManager;
import org.eclipse.paho.client.mqttv3.MqttConnectOptions;
import org.eclipse.paho.mqttv5.client.IMqttToken;
import org.eclipse.paho.mqttv5.client.MqttCallback;
import org.eclipse.paho.mqttv5.client.MqttClient;
import org.eclipse.paho.mqttv5.client.MqttConnectionOptions;
import org.eclipse.paho.mqttv5.client.MqttDisconnectResponse;
import org.eclipse.paho.mqttv5.common.MqttException;
import org.eclipse.paho.mqttv5.common.MqttMessage;
import org.eclipse.paho.mqttv5.common.packet.MqttProperties;

public class PahoClients {
  interface Client {
    void publish(String topic, byte[] payload, int qos, boolean retain, String responseTopic) throws Exception;

    void subscribe(String filter, int qos) throws Exception;

    void end(boolean sendDisconnect) throws Exception;
  }

  static final Map<String, Client> subscribers = new ConcurrentHashMap<>();

  public static void main(String[] arguments) throws Exception {
    var input = new BufferedReader(new InputStreamReader(System.in));
    LogManager.getLogManager().reset();
    System.out.println("ready");
    for (String line; (line = input.readLine()) != null; ) {
      var fields = line.split("\\|", -1);
      new Thread(() -> System.out.println(fields[0] + "|done|" + attempt(fields))).start();
    }
    System.exit(0);
  }

  static String attempt(String[] f) {
    try {
      switch (f[1]) {
        case "publish" -> {
          var client = connect(f, "", "");
          client.publish(f[4], f[5].getBytes(), Integer.parseInt(f[6]), f[7].equals("1"), f[8]);
          client.end(true);
        }
        case "subscribe" -> {
          subscribers.put(f[0], connect(f, f[6], f[7]));
          subscribers.get(f[0]).subscribe(f[4], Integer.parseInt(f[5]));
        }
        default -> subscribers.remove(f[0]).end(f[1].equals("leave"));
      }
      return "";
    } catch (Exception error) {
      return error.toString();
    }
  }

  static Client connect(String[] f, String session, String willTopic) throws Exception {
    var url = "tcp://127.0.0.1:" + f[3];
    return f[2].equals("5") ? new Client5(f[0], url, session, willTopic) : new Client311(f[0], url, session, willTopic);
  }

  static void print(String id, String topic, byte[] payload, int qos, boolean retain, String responseTopic) {
    System.out.println(
        String.join("|", id, "message", topic, new String(payload), "" + qos, retain ? "1" : "0", responseTopic));
  }

  static class Client311 implements Client, org.eclipse.paho.client.mqttv3.MqttCallback {
    final String id;
    final org.eclipse.paho.client.mqttv3.MqttClient client;

    Client311(String id, String url, String session, String willTopic) throws Exception {
      this.id = id;
      client = new org.eclipse.paho.client.mqttv3.MqttClient(url, session.isEmpty() ? "paho" + id : session, null);
      var options = new MqttConnectOptions();
      options.setMqttVersion(MqttConnectOptions.MQTT_VERSION_3_1_1);
      options.setCleanSession(session.isEmpty());
      if (!willTopic.isEmpty()) options.setWill(willTopic, "gone".getBytes(), 1, false);
      client.setCallback(this);
      client.connect(options);
    }

    public void publish(String topic, byte[] payload, int qos, boolean retain, String responseTopic) throws Exception {
      client.publish(topic, payload, qos, retain);
    }

    public void subscribe(String filter, int qos) throws Exception {
      client.subscribe(filter, qos);
    }

    public void end(boolean sendDisconnect) throws Exception {
      if (sendDisconnect) client.disconnect();
      else client.disconnectForcibly(0, 1, false);
    }

    public void messageArrived(String topic, org.eclipse.paho.client.mqttv3.MqttMessage message) {
      print(id, topic, message.getPayload(), message.getQos(), message.isRetained(), "");
    }

    public void connectionLost(Throwable cause) {}

    public void deliveryComplete(org.eclipse.paho.client.mqttv3.IMqttDeliveryToken token) {}
  }

  static class Client5 implements Client, MqttCallback {
    final String id;
    final MqttClient client;

    Client5(String id, String url, String session, String willTopic) throws Exception {
      this.id = id;
      client = new MqttClient(url, session.isEmpty() ? "paho" + id : session, null);
      var options = new MqttConnectionOptions();
      options.setCleanStart(session.isEmpty());
      if (!session.isEmpty()) options.setSessionExpiryInterval(300L);
      if (!willTopic.isEmpty()) options.setWill(willTopic, new MqttMessage("gone".getBytes(), 1, false, new MqttProperties()));
      client.setCallback(this);
      client.connect(options);
    }

    public void publish(String topic, byte[] payload, int qos, boolean retain, String responseTopic) throws Exception {
      var properties = new MqttProperties();
      if (!responseTopic.isEmpty()) properties.setResponseTopic(responseTopic);
      client.publish(topic, new MqttMessage(payload, qos, retain, properties));
    }

    public void subscribe(String filter, int qos) throws Exception {
      client.subscribe(filter, qos);
    }

    public void end(boolean sendDisconnect) throws Exception {
      if (sendDisconnect) client.disconnect();
      else client.disconnectForcibly(0, 1, false);
    }

    public void messageArrived(String topic, MqttMessage message) {
      var responseTopic = message.getProperties().getResponseTopic();
      print(id, topic, message.getPayload(), message.getQos(), message.isRetained(), responseTopic == null ? "" : responseTopic);
    }

    public void disconnected(MqttDisconnectResponse response) {}

    public void mqttErrorOccurred(MqttException error) {}

    public void deliveryComplete(IMqttToken token) {}

    public void connectComplete(boolean reconnect, String url) {}

    public void authPacketArrived(int reasonCode, MqttProperties properties) {}
  }
}
