file(GLOB cluster_files CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} cluster/*pp)
p2p_folder(testing EXCEPT ${cluster_files})

# A library of its own, because it replaces fsync, and needs much of the node, which unit tests should not have to build.
if(BUILD_TESTING)
  add_library(p2p_testing_cluster STATIC ${cluster_files})
  target_link_libraries(p2p_testing_cluster PUBLIC p2p_testing p2p_feature p2p_etcd)
  p2p_precompiled(p2p_testing_cluster features cold ${P2P_COLD_FLAGS})
  foreach(call fsync fdatasync)   # SQLite is loaded later, and must find them
    target_link_options(p2p_testing_cluster INTERFACE LINKER:--export-dynamic-symbol=${call})
  endforeach()
endif()
