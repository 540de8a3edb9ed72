p2p_folder(store)
