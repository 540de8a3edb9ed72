# p2p_simulation prints what clusters of many sizes do, and fails when a bound of the design is broken. The default sizes
# take seconds; simulation.long (`ctest -C long` alone) adds 10,000 nodes (minutes, 3 GiB). Not under sanitizers: there the simulated
# clusters of the unit tests run.
if(NOT BUILD_TESTING OR CMAKE_CXX_FLAGS MATCHES "-fsanitize")
  return()
endif()
add_executable(p2p_simulation main.cpp checks.cpp)
target_link_libraries(p2p_simulation PRIVATE p2p_testing)
p2p_precompiled(p2p_simulation calls hot ${P2P_HOT_FLAGS})
target_include_directories(p2p_simulation PRIVATE ${PROJECT_SOURCE_DIR})
add_test(NAME simulation COMMAND p2p_simulation)
set_tests_properties(simulation PROPERTIES LABELS simulation TIMEOUT 900)
p2p_long_test(simulation.long 3600 p2p_simulation --long)
set_property(TEST simulation.long APPEND PROPERTY LABELS simulation)

add_subdirectory(store)
add_subdirectory(services)

add_executable(p2p_etcd_stand_in etcd_stand_in.cpp)
target_link_libraries(p2p_etcd_stand_in PRIVATE p2p_testing_cluster)
p2p_precompiled(p2p_etcd_stand_in calls cold ${P2P_COLD_FLAGS})
add_test(NAME simulation.etcd_contract COMMAND ${P2P_RUN_TEST} ${CMAKE_CURRENT_SOURCE_DIR}/etcd_contract_test.py)
set_tests_properties(simulation.etcd_contract PROPERTIES TIMEOUT 300 ENVIRONMENT P2P_ETCD_STAND_IN=$<TARGET_FILE:p2p_etcd_stand_in>)
