p2p_folder(gateway)
target_link_libraries(p2p_gateway PRIVATE fmt::fmt)
