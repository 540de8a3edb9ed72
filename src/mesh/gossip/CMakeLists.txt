find_package(Boost 1.81 REQUIRED)
find_package(ZLIB REQUIRED)
p2p_folder(gossip)
target_link_libraries(p2p_gossip PUBLIC Boost::headers ZLIB::ZLIB PRIVATE OpenSSL::Crypto)
if(BUILD_TESTING)
  target_compile_definitions(p2p_gossip_test PRIVATE
    P2P_GOSSIP_VECTORS="${PROJECT_SOURCE_DIR}/tests/gossip/vectors.json")
endif()
