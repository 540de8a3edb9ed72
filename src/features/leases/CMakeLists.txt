p2p_folder(leases)
target_link_libraries(p2p_leases PRIVATE fmt::fmt)
