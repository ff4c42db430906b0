#ifndef CONCLAVE_CONSOLE_H
#define CONCLAVE_CONSOLE_H

// The files of the folder Page, joined by kind: static UTF-8, each with a zero at its end.
const unsigned char *conclave_console_html(void);
const unsigned char *conclave_console_css(void);
const unsigned char *conclave_console_js(void);

#endif
