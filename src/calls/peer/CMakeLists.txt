p2p_folder(peer)
target_link_libraries(p2p_peer PUBLIC Boost::headers)
find_package(Boost 1.81 REQUIRED)
