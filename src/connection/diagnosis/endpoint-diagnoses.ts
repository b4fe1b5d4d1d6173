// This table lists the problems that can occur while reaching a server: with its name, its port,
// certificates, or another service at that address. `atStep` groups them by the step of `tsctl
// doctor` that checks for them. Each entry has two texts, a cause and a remedy. `diagnose` fills in
// their `{name}` placeholders, such as {where} for the endpoint. {tsctl} stands for a tsctl command
// line for this cluster.
import { atStep, permanent, transient, variant, warning } from './diagnosis-entry.js'

export const endpointDiagnoses = {
  ...atStep('name', {
    badEndpoint: permanent(
      'no endpoint is a valid address: {detail}',
      'write each endpoint as HOST:PORT or as a URL, such as {endpointsFlag}127.0.0.1:2379',
    ),
    noSuchHost: transient(
      'the host name {host} does not exist',
      'correct the name, or use the IP address: {endpointsFlag}ADDRESS:{port}',
    ),
    noNameServer: transient(
      'the DNS lookup of {host} failed or timed out',
      'check the DNS server, or use the IP address: {endpointsFlag}ADDRESS:{port}',
    ),
  }),
  ...atStep('address', {
    noSocket: transient(
      'there is no socket {path}',
      'start the server, or give the path of its socket: {endpointsFlag}unix:FILE',
    ),
    forbidden: permanent(
      'this user may not open the socket {path}',
      'grant access: sudo setfacl -m u:$(id -un):rw {path}',
    ),
    noRoute: transient(
      'there is no route from here to {where}',
      'check the VPN and the routes of this machine',
    ),
    proxyDown: transient(
      'the proxy {proxy} cannot be reached ({detail})',
      'start the proxy or the ssh tunnel, or correct its address: {proxyFlag}URL',
    ),
    notProxy: transient(
      '{proxy} does not respond as a proxy of that kind ({detail})',
      'check the scheme and the port: {proxyFlag}socks5://HOST:PORT or {proxyFlag}http://HOST:PORT',
    ),
    proxyLoginFailed: permanent(
      'the proxy {proxy} refuses the login ({detail})',
      "give the proxy's user and password: {proxyFlag}SCHEME://USER:PASSWORD@HOST:PORT",
    ),
    proxyTargetFailed: transient(
      'the proxy {proxy} does not connect to {where} ({detail})',
      'check that the server runs, and that the proxy can resolve {host} and may connect to ' +
        'port {port}',
    ),
  }),
  ...atStep('tcp', {
    refused: transient(
      'nothing listens at {where}',
      'start the server, or correct the address: {endpointsFlag}HOST:PORT',
    ),
    noAnswer: transient(
      '{where} does not respond: the machine is down, or a firewall blocks the port',
      'allow connections from this machine, and test the port: nc -vz {address} {port}',
    ),
    noAnswerThroughProxy: variant(
      'noAnswer',
      transient(
        '{where} does not respond through the proxy {proxy}',
        'check that the proxy responds, and that its machine can reach {where}',
      ),
    ),
    other: transient(
      '{where} cannot be reached: {detail}',
      'check the address, and the logs of the server and of any proxy in front of it',
    ),
  }),
  ...atStep('tls', {
    speaksTls: permanent('{where} expects TLS', 'use {endpointsFlag}https://{where}'),
    speaksPlain: permanent('{where} does not use TLS', 'use {endpointsFlag}http://{where}'),
    unknownAuthority: permanent(
      'the certificate of {where} is signed by unknown authority {issuer}',
      "give that authority's certificate: {cacertFlag}FILE",
    ),
    expired: {
      ...permanent('the certificate of {where} expired on {date}', 'renew it on the server'),
      kubeadmCertificate: 'etcd-server',
    },
    authorityExpired: variant(
      'expired',
      permanent(
        'the certificate of {where} is signed by an authority whose own certificate has expired',
        "renew that certificate, in the server's chain or here: {cacertFlag}FILE",
      ),
    ),
    notYetValid: permanent(
      'the certificate of {where} is valid only from {date}, but the date on this machine is {now}',
      'set the clock: sudo timedatectl set-ntp true',
    ),
    wrongName: permanent(
      'the certificate of {where} is for {names}, not for {host}',
      'use a name that the certificate lists: {endpointsFlag}https://{name}:{port}; ' +
        'through a tunnel or a port forward, use {serverNameFlag}{name}',
    ),
    wrongServerName: variant(
      'wrongName',
      permanent(
        'the certificate of {where} is for {names}, not for the expected server name {host}',
        'if this is the right server, use {serverNameFlag}{name}',
      ),
    ),
    addressAsName: variant(
      'wrongName',
      permanent(
        'the certificate of {where} lists {host} as a DNS name, not as an IP address',
        'create a certificate whose subjectAltName extension contains IP:{host}',
      ),
    ),
    noNames: permanent(
      'the certificate of {where} lists no host names',
      'create a certificate whose subjectAltName extension contains {host}',
    ),
    wrongPurpose: permanent(
      'the certificate of {where} is for clients, not for servers',
      'create a certificate with the extension extendedKeyUsage=serverAuth',
    ),
    noSignatureUsage: variant(
      'tlsFailed',
      permanent(
        'the certificate of {where} lacks the key usage digitalSignature, which the single ' +
          'executable requires',
        'add digitalSignature to its keyUsage extension, or use the npm package `tsctl`',
      ),
    ),
    certificateMissing: permanent(
      '{where} requires a client certificate',
      'give a client certificate and its key: {certFlag}FILE {keyFlag}FILE',
    ),
    certificateRefused: permanent(
      '{where} refuses this client certificate, which is signed by {issuer}',
      'if that is an intermediate CA, append its certificate to the file of the client ' +
        "certificate; otherwise use one that is signed by the server's --trusted-ca-file: " +
        '{certFlag}FILE',
    ),
    ownChainIncomplete: variant(
      'certificateRefused',
      permanent(
        '{where} refuses this client certificate, whose file lacks the intermediate CA {issuer}',
        "give a file that has the client certificate, followed by that CA's: {certFlag}FILE",
      ),
    ),
    ownWrongPurpose: variant(
      'certificateRefused',
      permanent(
        '{where} refuses this client certificate, whose extended key usage lacks clientAuth',
        'use a certificate with extendedKeyUsage=clientAuth, which public CAs may no longer ' +
          'issue: {certFlag}FILE',
      ),
    ),
    ownExpired: {
      ...permanent('{where} refuses this client certificate, which expired on {date}', 'renew it'),
      kubeadmCertificate: 'all',
    },
    tlsFailed: permanent(
      'the TLS handshake with {where} failed: {detail}',
      'see what the server offers: openssl s_client -connect {where}',
    ),
    unreadableFile: permanent(
      'this user may not read {file}',
      'grant access: sudo setfacl -m u:$(id -un):r {file}',
    ),
    missingFile: permanent(
      'the TLS file {file} does not exist',
      'correct --cert, --key or --cacert',
    ),
    unfitFile: permanent(
      '{file} does not contain a certificate',
      'give a PEM certificate: {certFlag}FILE for the client, or {cacertFlag}FILE for the CA',
    ),
    noKeyInFile: permanent(
      '{file} does not contain a readable private key',
      'give a private key in PEM format: {keyFlag}FILE',
    ),
    keyEncrypted: permanent(
      'the private key {file} is encrypted',
      'write a decrypted copy that only you can read, and pass it to --key: ' +
        '(umask 077 && openssl pkey -in {file} -out {file}.plain)',
    ),
    keyOfAnother: permanent(
      'the private key {file} does not match the certificate {cert}',
      'give the key of this certificate: {keyFlag}FILE',
    ),
    noKey: permanent('--cert is given without the key of the certificate', 'add it: {keyFlag}FILE'),
    noCertificate: permanent(
      '--key is given without a certificate',
      'give both: {certFlag}FILE {keyFlag}{file}',
    ),
    expiresSoon: {
      ...warning('the certificate of {where} {expires} on {date}', 'renew it before that day'),
      kubeadmCertificate: 'all',
    },
    ownExpiresSoon: variant(
      'expiresSoon',
      warning(
        'this client certificate {expires} on {date}',
        'renew it, and replace its file or give the new one: {certFlag}FILE',
      ),
    ),
    peerExpiresSoon: variant('expiresSoon', {
      ...warning(
        'the peer certificate of {where} {expires} on {date}',
        'renew it, because members cannot reconnect after that day',
      ),
      kubeadmCertificate: 'etcd-peer',
    }),
  }),
  ...atStep('http2', {
    silent: transient(
      '{where} accepts connections but never responds',
      'check the port; if other members are down, start them, because etcd waits for a quorum; ' +
        'on a slow link, raise the timeout; if the server hangs, restart it',
    ),
    hungUp: transient(
      '{where} closes the connection without a response',
      'if the port is forwarded (docker run -p, ssh -L, kubectl port-forward), check that a ' +
        'server listens behind it, which in a container needs --listen-client-urls with 0.0.0.0; ' +
        "otherwise check the port (etcd's default is 2379), and the server's log for a lack of " +
        'file descriptors or memory',
    ),
    otherService: permanent(
      '{where} speaks {protocol}: it is not etcd',
      "use etcd's client port: {endpointsFlag}{host}:2379",
    ),
    peerPort: permanent(
      "{where} is etcd's peer port",
      'use the client port: {endpointsFlag}{client}',
    ),
    peerPortAdvertised: variant(
      'peerPort',
      permanent(
        "{where} is etcd's peer port, and member {advertiser} advertises a peer URL to clients",
        'restart {advertiser} with --advertise-client-urls set to a URL of its client port, ' +
          'which is in its --listen-client-urls',
      ),
    ),
    httpProxy: permanent(
      '{where} is a proxy in front of etcd that does not forward HTTP/2',
      "make it forward HTTP/2 (nginx: listen with http2, and grpc_pass), or use etcd's own " +
        'port: {endpointsFlag}HOST:PORT',
    ),
    badGateway: transient(
      '{where} is a proxy that cannot reach the server behind it (HTTP status {status})',
      'start that server, or correct its address in the settings of the proxy',
    ),
    gatewayBadRequest: permanent(
      '{where} is a proxy or web server that rejected the request as invalid (HTTP status 400)',
      'nginx does so if a client certificate is missing or not trusted: check {certFlag}FILE and ' +
        '{keyFlag}FILE, or read the error log of the proxy',
    ),
    gatewayDenied: permanent(
      '{where} is a proxy or web server that denied access (HTTP status {status})',
      "allow this client in the settings of the proxy; etcd's users and roles do not apply to it",
    ),
    gatewaySizeLimit: permanent(
      '{where} is a proxy that rejected the request as too large (HTTP status 413)',
      'raise the size limit of the proxy (nginx: client_max_body_size, 1 MB by default)',
    ),
    gatewayRateLimit: transient(
      '{where} is a proxy that limits the rate of requests (HTTP status 429)',
      'try again later, or raise that limit in the settings of the proxy',
    ),
    gatewayFailed: transient(
      '{where} is a proxy or web server that failed to handle the request (HTTP status {status})',
      'read its error log',
    ),
    grpcOnly: warning(
      '{where} serves only gRPC, and no HTTP paths such as /metrics',
      "set --metrics-endpoints to the URL in the member's --listen-metrics-urls " +
        '(k3s and RKE2: http://127.0.0.1:2381)',
    ),
    noHttp2OverTls: permanent(
      '{where} speaks TLS, but not HTTP/2',
      "configure the proxy at that address to forward HTTP/2, or connect to etcd's own port",
    ),
  }),
  ...atStep('version', {
    notEtcd: permanent(
      '{where} speaks HTTP/2, but did not respond as etcd does',
      'use an etcd endpoint: {endpointsFlag}HOST:2379; a proxy in front of etcd must forward ' +
        'gRPC (nginx: grpc_pass)',
    ),
    unknownRequest: permanent(
      '{where} does not implement this request',
      'it needs a newer etcd; behind etcd grpc-proxy, which forwards only some requests, ' +
        'use a member: {endpointsFlag}HOST:2379',
    ),
    oldServer: warning(
      '{where} runs etcd {version}, which no longer receives fixes',
      'upgrade member by member, one minor version at a time, beginning with {release}',
    ),
  }),
}
