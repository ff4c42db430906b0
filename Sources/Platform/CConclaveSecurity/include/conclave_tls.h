// The functions of OpenSSL 1.1.1 and later that Conclave uses. They are looked up at run time, so that a build needs no
// headers and a program without TLS needs no library.
#ifndef CCONCLAVE_TLS_H
#define CCONCLAVE_TLS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/// Any object of the library, or a pointer for which Conclave always passes null.
typedef struct conclave_tls_object *conclave_ref;

#define CONCLAVE_TLS_FUNCTIONS(F) \
    F(int, OPENSSL_init_ssl, (uint64_t, conclave_ref)) \
    F(const char *, OPENSSL_cipher_name, (const char *)) \
    F(conclave_ref, TLS_method, (void)) \
    F(conclave_ref, SSL_CTX_new, (conclave_ref)) \
    F(void, SSL_CTX_free, (conclave_ref)) \
    F(long, SSL_CTX_ctrl, (conclave_ref, int, long, conclave_ref)) \
    F(uint64_t, SSL_CTX_set_options, (conclave_ref, uint64_t)) \
    F(void, SSL_set_verify, (conclave_ref, int, int (*)(int, conclave_ref))) \
    F(void, SSL_CTX_set_cert_verify_callback, (conclave_ref, int (*)(conclave_ref, void *), void *)) \
    F(int, SSL_CTX_set_cipher_list, (conclave_ref, const char *)) \
    F(int, SSL_CTX_set_ciphersuites, (conclave_ref, const char *)) \
    F(int, SSL_CTX_set_num_tickets, (conclave_ref, size_t)) \
    F(int, SSL_CTX_use_certificate, (conclave_ref, conclave_ref)) \
    F(int, SSL_CTX_use_PrivateKey, (conclave_ref, conclave_ref)) \
    F(int, SSL_CTX_add_client_CA, (conclave_ref, conclave_ref)) \
    F(int, SSL_CTX_set_session_id_context, (conclave_ref, const char *, unsigned)) \
    F(conclave_ref, SSL_new, (conclave_ref)) \
    F(void, SSL_free, (conclave_ref)) \
    F(void, SSL_set_bio, (conclave_ref, conclave_ref, conclave_ref)) \
    F(conclave_ref, SSL_get_rbio, (conclave_ref)) \
    F(void, SSL_set_connect_state, (conclave_ref)) \
    F(void, SSL_set_accept_state, (conclave_ref)) \
    F(int, SSL_do_handshake, (conclave_ref)) \
    F(int, SSL_shutdown, (conclave_ref)) \
    F(int, SSL_key_update, (conclave_ref, int)) \
    F(int, SSL_read, (conclave_ref, void *, int)) \
    F(int, SSL_write, (conclave_ref, const void *, int)) \
    F(int, SSL_get_error, (conclave_ref, int)) \
    F(long, SSL_ctrl, (conclave_ref, int, long, const char *)) \
    F(conclave_ref, SSL_get0_param, (conclave_ref)) \
    F(const char *, SSL_get_version, (conclave_ref)) \
    F(conclave_ref, SSL_get_current_cipher, (conclave_ref)) \
    F(const char *, SSL_CIPHER_get_name, (conclave_ref)) \
    F(conclave_ref, SSL_get1_session, (conclave_ref)) \
    F(int, SSL_set_session, (conclave_ref, conclave_ref)) \
    F(void, SSL_SESSION_free, (conclave_ref)) \
    F(int, SSL_session_reused, (conclave_ref)) \
    F(int, SSL_get_ex_data_X509_STORE_CTX_idx, (void)) \
    F(int, BIO_get_new_index, (void)) \
    F(conclave_ref, BIO_meth_new, (int, const char *)) \
    F(int, BIO_meth_set_read, (conclave_ref, int (*)(conclave_ref, void *, int))) \
    F(int, BIO_meth_set_write, (conclave_ref, int (*)(conclave_ref, const void *, int))) \
    F(int, BIO_meth_set_ctrl, (conclave_ref, long (*)(conclave_ref, int, long, void *))) \
    F(conclave_ref, BIO_new, (conclave_ref)) \
    F(conclave_ref, BIO_new_mem_buf, (const void *, int)) \
    F(int, BIO_free, (conclave_ref)) \
    F(void, BIO_set_data, (conclave_ref, void *)) \
    F(void *, BIO_get_data, (conclave_ref)) \
    F(void, BIO_set_init, (conclave_ref, int)) \
    F(void, BIO_set_flags, (conclave_ref, int)) \
    F(void, BIO_clear_flags, (conclave_ref, int)) \
    F(unsigned long, ERR_get_error, (void)) \
    F(void, ERR_clear_error, (void)) \
    F(const char *, ERR_reason_error_string, (unsigned long)) \
    F(conclave_ref, PEM_read_bio_PrivateKey, (conclave_ref, conclave_ref, conclave_ref, const char *)) \
    F(conclave_ref, d2i_X509_bio, (conclave_ref, conclave_ref)) \
    F(conclave_ref, d2i_PrivateKey_bio, (conclave_ref, conclave_ref)) \
    F(conclave_ref, d2i_PKCS12_bio, (conclave_ref, conclave_ref)) \
    F(int, i2d_X509, (conclave_ref, uint8_t **)) \
    F(int, i2d_PUBKEY, (conclave_ref, uint8_t **)) \
    F(int, i2d_PKCS8_PRIV_KEY_INFO, (conclave_ref, uint8_t **)) \
    F(conclave_ref, EVP_PKEY2PKCS8, (conclave_ref)) \
    F(void, PKCS8_PRIV_KEY_INFO_free, (conclave_ref)) \
    F(int, PKCS12_mac_present, (conclave_ref)) \
    F(int, PKCS12_verify_mac, (conclave_ref, const char *, int)) \
    F(conclave_ref, PKCS12_unpack_authsafes, (conclave_ref)) \
    F(conclave_ref, PKCS12_unpack_p7data, (conclave_ref)) \
    F(conclave_ref, PKCS12_unpack_p7encdata, (conclave_ref, const char *, int)) \
    F(conclave_ref, PKCS12_decrypt_skey, (conclave_ref, const char *, int)) \
    F(int, i2d_PKCS12_SAFEBAG, (conclave_ref, uint8_t **)) \
    F(void, PKCS12_SAFEBAG_free, (conclave_ref)) \
    F(void, PKCS7_free, (conclave_ref)) \
    F(conclave_ref, OPENSSL_sk_new_null, (void)) \
    F(int, OPENSSL_sk_push, (conclave_ref, conclave_ref)) \
    F(int, OPENSSL_sk_num, (conclave_ref)) \
    F(conclave_ref, OPENSSL_sk_value, (conclave_ref, int)) \
    F(void, PKCS12_free, (conclave_ref)) \
    F(conclave_ref, OPENSSL_sk_shift, (conclave_ref)) \
    F(void, OPENSSL_sk_free, (conclave_ref)) \
    F(void, X509_free, (conclave_ref)) \
    F(int, X509_check_private_key, (conclave_ref, conclave_ref)) \
    F(int, X509_check_host, (conclave_ref, const char *, size_t, unsigned, conclave_ref)) \
    F(int, X509_check_ip, (conclave_ref, const uint8_t *, size_t, unsigned)) \
    F(const char *, X509_verify_cert_error_string, (long)) \
    F(conclave_ref, d2i_X509_CRL_bio, (conclave_ref, conclave_ref)) \
    F(void, X509_CRL_free, (conclave_ref)) \
    F(int, X509_CRL_verify, (conclave_ref, conclave_ref)) \
    F(conclave_ref, X509_get0_pubkey, (conclave_ref)) \
    F(int, X509_verify_cert, (conclave_ref)) \
    F(conclave_ref, X509_STORE_new, (void)) \
    F(void, X509_STORE_free, (conclave_ref)) \
    F(int, X509_STORE_set_default_paths, (conclave_ref)) \
    F(conclave_ref, X509_STORE_CTX_new, (void)) \
    F(void, X509_STORE_CTX_free, (conclave_ref)) \
    F(int, X509_STORE_CTX_init, (conclave_ref, conclave_ref, conclave_ref, conclave_ref)) \
    F(int, X509_STORE_CTX_set_default, (conclave_ref, const char *)) \
    F(void, X509_STORE_CTX_set_flags, (conclave_ref, unsigned long)) \
    F(void, X509_STORE_CTX_set_error, (conclave_ref, int)) \
    F(int, X509_STORE_CTX_get_error, (conclave_ref)) \
    F(conclave_ref, X509_STORE_CTX_get0_cert, (conclave_ref)) \
    F(conclave_ref, X509_STORE_CTX_get0_untrusted, (conclave_ref)) \
    F(conclave_ref, X509_STORE_CTX_get0_chain, (conclave_ref)) \
    F(conclave_ref, X509_STORE_CTX_get0_param, (conclave_ref)) \
    F(int, X509_VERIFY_PARAM_set1, (conclave_ref, conclave_ref)) \
    F(int, X509_STORE_add_cert, (conclave_ref, conclave_ref)) \
    F(conclave_ref, X509_STORE_CTX_get_current_cert, (conclave_ref)) \
    F(conclave_ref, X509_STORE_CTX_get_ex_data, (conclave_ref, int)) \
    F(int, X509_VERIFY_PARAM_set1_host, (conclave_ref, const char *, size_t)) \
    F(int, X509_VERIFY_PARAM_set1_ip, (conclave_ref, const uint8_t *, size_t)) \
    F(void, X509_VERIFY_PARAM_set_hostflags, (conclave_ref, unsigned)) \
    F(void, EVP_PKEY_free, (conclave_ref)) \
    F(conclave_ref, EVP_PKEY_CTX_new_id, (int, conclave_ref)) \
    F(void, EVP_PKEY_CTX_free, (conclave_ref)) \
    F(int, EVP_PKEY_CTX_ctrl_str, (conclave_ref, const char *, const char *)) \
    F(int, EVP_PKEY_keygen_init, (conclave_ref)) \
    F(int, EVP_PKEY_keygen, (conclave_ref, conclave_ref *)) \
    F(conclave_ref, EVP_sha256, (void)) \
    F(conclave_ref, EVP_MD_CTX_new, (void)) \
    F(void, EVP_MD_CTX_free, (conclave_ref)) \
    F(int, EVP_DigestSignInit, (conclave_ref, conclave_ref, conclave_ref, conclave_ref, conclave_ref)) \
    F(int, EVP_DigestSign, (conclave_ref, uint8_t *, size_t *, const uint8_t *, size_t))

typedef struct {
#define CONCLAVE_TLS_FIELD(result, name, parameters) result(*name) parameters;
    CONCLAVE_TLS_FUNCTIONS(CONCLAVE_TLS_FIELD)
#undef CONCLAVE_TLS_FIELD
    /// Before OpenSSL 3, this function is named SSL_get_peer_certificate.
    conclave_ref (*SSL_get1_peer_certificate)(conclave_ref);
    /// Null before OpenSSL 3.
    conclave_ref (*OSSL_PROVIDER_load)(conclave_ref, const char *);
} conclave_tls_functions;

/// Opens a TLS library, and with it the crypto library that it depends on. Returns null, or why it cannot be used.
const char *conclave_tls_open(const char *file, conclave_tls_functions *functions);

/// Whether this program is linked statically.
bool conclave_is_static(void);

#endif
