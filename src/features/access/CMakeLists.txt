p2p_folder(access)
