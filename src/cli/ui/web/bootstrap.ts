// This module sends the web UI's first request. The module is evaluated before the rendering code,
// so that the server handles the request while the browser is still evaluating the rest of the
// script.

import { prefetchStart, reloadOnNewToken, setRequestSource, storeToken } from './api-client.js'
import { parseRoute } from './route.js'

storeToken()
reloadOnNewToken()
setRequestSource(parseRoute(location.hash).of)
prefetchStart()
