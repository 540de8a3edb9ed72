p2p_folder(gateway)
