// begin.ts: runs before everything else of the page, so that the tool answers the first question
// while the browser still reads the rest.
import { parseAddress } from './address.js'
import { askAbout, askAhead, keepToken } from './ask.js'

keepToken()
askAbout(parseAddress(location.hash).of)
askAhead()
