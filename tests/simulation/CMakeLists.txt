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

# The head of services/main.cpp says what this one checks.
add_executable(p2p_service_simulation services/main.cpp services/cluster.cpp services/machine.cpp services/planned_work.cpp)
target_link_libraries(p2p_service_simulation PRIVATE p2p_deploy p2p_jobs p2p_leases p2p_testing p2p_system)
p2p_precompiled(p2p_service_simulation features hot ${P2P_HOT_FLAGS})
target_include_directories(p2p_service_simulation PRIVATE ${PROJECT_SOURCE_DIR})
add_test(NAME simulation.services COMMAND p2p_service_simulation)
set_tests_properties(simulation.services PROPERTIES LABELS simulation TIMEOUT 900)
p2p_long_test(simulation.services.long 3600 p2p_service_simulation 1001 20000)
set_property(TEST simulation.services.long APPEND PROPERTY LABELS simulation)
