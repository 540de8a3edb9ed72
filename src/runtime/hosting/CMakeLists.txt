p2p_folder(hosting EXCEPT lint/describer_test.cpp)
target_link_libraries(p2p_hosting PUBLIC ${CMAKE_DL_LIBS})
set(templates ${PROJECT_SOURCE_DIR}/services/templates)
set(shared ${templates}/shared/README.md ${templates}/shared/ui/index.html ${templates}/shared/ui/page.js)
p2p_embed_text(p2p_hosting cpp_template_files ${templates}/cpp/main.cpp ${templates}/cpp/service.toml
  ${templates}/cpp/test.sh ${templates}/cpp/tests/main_test.cpp ${shared} ${templates}/cpp/README.md)
p2p_embed_text(p2p_hosting python_template_files ${templates}/python/main.py ${templates}/python/service.toml
  ${templates}/python/test.sh ${templates}/python/test_NAME.py ${shared} ${templates}/python/README.md)
p2p_embed_text(p2p_hosting node_template_files ${templates}/node/main.js ${templates}/node/service.toml
  ${templates}/node/package.json ${templates}/node/test.sh ${templates}/node/main.test.js ${shared} ${templates}/node/README.md)
set(typescript main.ts package.json tsconfig.json .deployignore .gitignore test.sh main.test.ts)
list(TRANSFORM typescript PREPEND ${templates}/typescript/)
p2p_embed_text(p2p_hosting typescript_template_files ${typescript} ${templates}/node/service.toml ${shared}
  ${templates}/node/README.md ${templates}/typescript/README.md)
p2p_embed_text(p2p_hosting program_template_files ${templates}/program/server.py ${templates}/program/service.toml
  ${templates}/program/README.md)

# A library in a process that was built with sanitizers needs the same ones.
string(REGEX MATCHALL "-f(no-)?sanitize[^ ]*" sanitizers "${CMAKE_CXX_FLAGS}")
list(JOIN sanitizers " " sanitizers)
target_compile_definitions(p2p_hosting PRIVATE "P2P_PLUGIN_FLAGS=\"${sanitizers}\"")

if(BUILD_TESTING)
  # Stands for the program with its hidden verb.
  add_executable(p2p_hosting_describer lint/describer_test.cpp)
  target_link_libraries(p2p_hosting_describer PRIVATE p2p_hosting)
  add_dependencies(p2p_hosting_test p2p_hosting_describer)
  target_compile_definitions(p2p_hosting_test PRIVATE
    P2P_TEST_SDK_INCLUDE="${PROJECT_SOURCE_DIR}/sdk/cpp/include" P2P_TEST_SDK_LIBRARY="$<TARGET_FILE:p2psdk>"
    P2P_TEST_DESCRIBER="$<TARGET_FILE:p2p_hosting_describer>" P2P_TEST_EXAMPLES="${PROJECT_SOURCE_DIR}/services/examples"
    P2P_TEST_SDK_PYTHON="${PROJECT_SOURCE_DIR}/sdk/python")
endif()
