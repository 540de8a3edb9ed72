p2p_folder(endpoints)
target_link_libraries(p2p_endpoints PRIVATE fmt::fmt)
