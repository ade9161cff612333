// The TLS settings of filters that connect to servers themselves, such as Kafka brokers and LDAP directories. They stay
// in the filter's spec, whereas the settings of pools move into upstream units.

/** Where a spec can have `certBase64`, `keyBase64` and `rootCertBase64`. A test compares this list with all schemas. */
export const filterTlsPaths: readonly (readonly string[])[] = [['tls'], ['basicAuth', 'ldap']];

/** What each of those fields holds. */
export const filterTlsFields = [
  ['certBase64', 'certificate'],
  ['keyBase64', 'key'],
  ['rootCertBase64', 'ca'],
] as const;
