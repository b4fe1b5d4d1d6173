// This module runs before the rest of the web UI, so that the server handles the first request
// while the browser is still evaluating the script.

import { prefetchStart, setRequestSource, storeToken } from './api-client.js'
import { parseRoute } from './route.js'

storeToken()
setRequestSource(parseRoute(location.hash).of)
prefetchStart()
