// The compiler embeds the console, so the tool stays one file and no generated copy can go stale.
#include "conclave_console.h"

#pragma clang diagnostic ignored "-Wc23-extensions"

static const unsigned char html[] = {
#embed "Page/console.html" suffix(, 0)
};
static const unsigned char css[] = {
#embed "Page/console.css" suffix(, 0)
};
static const unsigned char js[] = {
#embed "Page/console.js" suffix(, 0)
};

const unsigned char *conclave_console_html(void) { return html; }
const unsigned char *conclave_console_css(void) { return css; }
const unsigned char *conclave_console_js(void) { return js; }
