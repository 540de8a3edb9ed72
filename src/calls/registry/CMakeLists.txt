find_package(Boost 1.81 REQUIRED)
p2p_folder(registry)
target_link_libraries(p2p_registry PUBLIC Boost::headers)
