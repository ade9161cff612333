export const mqttDiagnostics = {
  MQTTProxyNotFound: {
    severity: 'error',
    isTransient: true,
    title: 'MQTTProxy not found',
    cause: 'A path names an MQTTProxy that does not exist in its namespace, has another class, or has errors.',
    remedy: 'Create or correct the MQTTProxy, or correct the name. Until then the path answers 503.',
  },
  MQTTPortTaken: {
    severity: 'error',
    isTransient: false,
    title: 'Port is not available for MQTT',
    cause:
      'The port serves HTTP, belongs to another namespace, or is used by an older MQTTProxy. The broker runs, but not on this port.',
    remedy: 'Use another port.',
  },
  MQTTAdmitsNobody: {
    severity: 'warning',
    title: 'MQTT clients cannot connect',
    cause: 'Nothing authenticates the clients of an MQTTProxy, so it refuses them.',
    remedy:
      'Set `passwordFile`, add a rule with a pipeline for `Connect`, or require client certificates with `caCertBase64`.',
  },
  MQTTClientsUnidentified: {
    severity: 'error',
    isTransient: true,
    title: 'Connect pipeline identifies nobody',
    cause:
      'The Connect pipeline of an MQTTProxy only bans or limits clients, and there is no password file or client CA. Clients choose their own IDs, so the broker refuses all of them.',
    remedy:
      'Add a Validator or an MQTTClientAuth to the pipeline, or set `passwordFile` or `caCertBase64`. To admit everybody who is not banned, set `anonymous: true`.',
  },
  MQTTAclInvalid: {
    severity: 'error',
    isTransient: false,
    title: 'ACL of an MQTTProxy is malformed',
    cause: 'A line of `aclFile` cannot be read. It may have been meant to deny access, so none of the file is used.',
    remedy:
      'Correct the line that the message names. Until then, running proxies keep the previous version of the broker, without the users that were removed or changed since, and others refuse all clients.',
  },
  MQTTUserSkipped: {
    severity: 'warning',
    title: 'User of an MQTTProxy cannot log in',
    cause: 'A line of `passwordFile` has no usable hash. The other users can log in.',
    remedy: 'Set the password of that user again with `mosquitto_passwd`.',
  },
  MQTTUsersUnverified: {
    severity: 'warning',
    title: 'MQTT clients can claim any user name',
    cause: 'The ACL of an MQTTProxy grants topics to users, but nothing checks the name that a client sends.',
    remedy:
      'Set `passwordFile`, add a rule with a pipeline for `Connect`, or use `usernameFromCertificate` without `anonymous`.',
  },
  MQTTMessagesUnused: {
    severity: 'warning',
    title: 'Messages of MQTT clients are refused',
    cause:
      'An MQTTProxy neither delivers the messages of its clients to subscribers nor passes them to a pipeline, so it refuses them.',
    remedy:
      'Set `brokerMode: true`, or add a rule for `Publish`. If clients only receive messages, set `brokerMode: false`.',
  },
  MQTTStoreMissing: {
    severity: 'warning',
    title: 'Proxies do not share an MQTT broker',
    cause:
      'Several proxies were started by hand, and run an MQTTProxy with `brokerMode` but without `store.redis`. Each has its own sessions, subscribers and retained messages.',
    remedy: 'Set `store.redis`, or run one proxy.',
  },
  MQTTStoreRequired: {
    severity: 'error',
    isTransient: false,
    title: 'An MQTT broker on several proxies needs a store',
    cause:
      'An MQTTProxy has `brokerMode: true` and no `store.redis`, and the chart can run several proxies. A message would only reach the subscribers of one proxy, so the broker refuses all clients.',
    remedy: 'Set `store.redis`, or set `proxy.replicaCount: 1` in the chart, for a Deployment without autoscaling.',
  },
  MQTTVolumeMissing: {
    severity: 'error',
    isTransient: false,
    title: 'No volume for the MQTT store',
    cause: 'An MQTTProxy has `store.sqlite`, but the cluster does not run exactly one proxy with a persistent volume.',
    remedy: 'Set `mqtt.persistence.enabled: true` and `proxy.replicaCount: 1` in the chart, or use `store.redis`.',
  },
} as const;
