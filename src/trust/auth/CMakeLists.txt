p2p_folder(auth)
target_link_libraries(p2p_auth PRIVATE OpenSSL::Crypto)
