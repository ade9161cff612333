// Recognises how servers answer plain HTTP on a port that expects TLS, unless they just close the connection.

/** The words of Go, nginx, Apache and Tomcat. */
const complaints =
  /HTTP request to an HTTPS server|HTTP request was sent to HTTPS port|plain HTTP to an SSL-enabled|host and port requires TLS/;
const searchedBytes = 1024;

/** `data` has the start of a response with the status 400. Such pages are short, and arrive with their head. */
export function asksForTls(data: Buffer): boolean {
  return complaints.test(data.toString('latin1', 0, searchedBytes));
}

/** RFC 8446 5.1: the record type 21, and the major version 3. */
export function isTlsAlert(data: Buffer): boolean {
  return data[0] === 21 && data[1] === 3;
}
