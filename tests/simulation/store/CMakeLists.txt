# The head of main.cpp says what it checks.
add_executable(p2p_store_simulation main.cpp clients.cpp ledger.cpp saved_stores.cpp story.cpp)
target_link_libraries(p2p_store_simulation PRIVATE p2p_testing_cluster p2p_service_store)
p2p_precompiled(p2p_store_simulation features cold ${P2P_COLD_FLAGS})
target_include_directories(p2p_store_simulation PRIVATE ${PROJECT_SOURCE_DIR})
add_test(NAME simulation.store COMMAND p2p_store_simulation)
set_tests_properties(simulation.store PROPERTIES LABELS simulation TIMEOUT 900)
p2p_long_test(simulation.store.long 7200 p2p_store_simulation --long)
set_property(TEST simulation.store.long APPEND PROPERTY LABELS simulation)
