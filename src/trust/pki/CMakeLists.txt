p2p_folder(pki)
target_link_libraries(p2p_pki PRIVATE OpenSSL::Crypto)
