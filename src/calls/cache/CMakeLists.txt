find_package(PkgConfig REQUIRED)
pkg_check_modules(hiredis REQUIRED IMPORTED_TARGET GLOBAL hiredis)
p2p_folder(cache)
target_link_libraries(p2p_cache PRIVATE PkgConfig::hiredis OpenSSL::Crypto)
