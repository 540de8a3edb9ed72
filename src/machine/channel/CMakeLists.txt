p2p_folder(channel)
target_link_libraries(p2p_channel PRIVATE fmt::fmt OpenSSL::Crypto Threads::Threads)
