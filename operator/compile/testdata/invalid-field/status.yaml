HTTPServer/default/nowhere:
  conditions: Accepted False InvalidField, ResolvedRefs, Programmed False Refused
  findings:
    - 'error InvalidField spec.port: `port` is "web"; expected a whole number from 0 to 65535'
HTTPServer/default/web:
  conditions: Accepted False InvalidField, ResolvedRefs, Programmed False Refused
  findings:
    - 'error InvalidField spec.maxConnections: `maxConnections` is 0; expected a whole number from 1 to 4294967295'
Pipeline/default/api:
  conditions: Accepted False InvalidField, ResolvedRefs, Programmed False Refused
  findings:
    - 'error InvalidField spec.filters[0].rules[0].code: `code` is 99; expected a whole number from 200 to 599'
