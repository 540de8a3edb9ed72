p2p_folder(hubs)
