// The compiler embeds the console, so the tool stays one file and no generated copy can go stale.
#include "conclave_console.h"

#pragma clang diagnostic ignored "-Wc23-extensions"

static const unsigned char html[] = {
#embed "Page/console.html" suffix(, 0)
};
static const unsigned char css[] = {
#embed "Page/console.css" suffix(, )
#embed "Page/recipes.css" suffix(, 0)
};
// The modules become one, without their `import` lines. So a file follows those that it imports, each import is one
// line, and top-level names are unique across files.
static const unsigned char js[] = {
#embed "Page/parts.js" suffix(, )
#embed "Page/requests.js" suffix(, )
#embed "Page/lists.js" suffix(, )
#embed "Page/editing.js" suffix(, )
#embed "Page/ensemble.js" suffix(, )
#embed "Page/tree.js" suffix(, )
#embed "Page/sessions.js" suffix(, )
#embed "Page/recipes-actions.js" suffix(, )
#embed "Page/recipes.js" suffix(, )
#embed "Page/console.js" suffix(, 0)
};

const unsigned char *conclave_console_html(void) { return html; }
const unsigned char *conclave_console_css(void) { return css; }
const unsigned char *conclave_console_js(void) { return js; }
