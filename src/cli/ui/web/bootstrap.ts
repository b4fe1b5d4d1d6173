// begin.ts: runs before everything else of the page, so that the tool answers the first question
// while the browser still reads the rest.

import { prefetchStart, setRequestSource, storeToken } from './api-client.js'
import { parseRoute } from './route.js'

storeToken()
setRequestSource(parseRoute(location.hash).of)
prefetchStart()
